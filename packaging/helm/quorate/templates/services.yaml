{{- $name := include "quorate.name" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels: {{- include "quorate.selector" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must find one another before they are ready
  selector: {{- include "quorate.selector" . | nindent 4 }}
  ports:
    - {name: peer, port: 2380}
    - {name: metrics, port: 2381}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  selector: {{- include "quorate.selector" . | nindent 4 }}
  ports:
    - {name: etcd, port: 2379}
    {{- if .Values.zookeeper.enabled }}
    - {name: zookeeper, port: {{ if include "quorate.tlsSecret" . }}2281{{ else }}2181{{ end }}}
    {{- end }}
    {{- if include "quorate.servesZookeeperAdmin" . }}
    - {name: zookeeper-admin, port: 8080}
    {{- end }}
    {{- if .Values.tikv.raw }}
    - {name: tikv-raw, port: 20160}
    {{- end }}
    {{- if .Values.tikv.txn }}
    - {name: tikv-txn, port: 21160}
    {{- end }}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ include "quorate.labels" . | fromYaml | merge (deepCopy .Values.serviceMonitor.labels) | toJson }}
spec:
  selector:
    matchLabels: {{- include "quorate.selector" . | nindent 6 }}
  jobLabel: app.kubernetes.io/instance
  endpoints:
    - port: metrics
{{- end }}
{{- with .Values.tls.certManager.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" $ | nindent 4 }}
spec:
  secretName: {{ include "quorate.tlsSecret" $ }}
  issuerRef: {{ toJson . }}
  usages: [digital signature, key encipherment, server auth, client auth]
  dnsNames:
    - "*.{{ include "quorate.domain" $ }}"
    - {{ include "quorate.domain" $ }}
    - {{ include "quorate.clientHost" $ }}
    - {{ $name }}.{{ $.Release.Namespace }}.svc
    - {{ $name }}.{{ $.Release.Namespace }}
    - {{ $name }}
{{- end }}
