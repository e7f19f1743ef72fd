{{- define "quorate.clientPorts" -}}
- {name: etcd, port: 2379}
{{- if .Values.standby }}
- {name: standby, port: 2479}
{{- end }}
{{- if .Values.zookeeper.enabled }}
- {name: zookeeper, port: {{ if include "quorate.tlsSecret" . }}2281{{ else }}2181{{ end }}}
{{- end }}
{{- if .Values.tikv.raw }}
- {name: tikv-raw, port: 20160}
{{- end }}
{{- if .Values.tikv.txn }}
- {name: tikv-txn, port: 21160}
{{- end }}
{{- end }}

{{- $name := include "quorate.name" . }}
apiVersion: v1
kind: Service
{{ include "quorate.metadata" (dict "root" . "name" (printf "%s-peers" $name) "labels" (include "quorate.selector" . | fromYaml)) }}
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
{{ include "quorate.metadata" (dict "root" . "name" $name "annotations" .Values.service.annotations) }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "quorate.labels" . | nindent 4 }}
    {{- /* Clients must not use the single pod of an unfinished restore. */}}
    app.kubernetes.io/component: {{ if .Values.restore.folder }}none{{ else }}member{{ end }}
  ports:
    {{- include "quorate.clientPorts" . | nindent 4 }}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "quorate.metadata" (dict "root" . "name" $name "labels" .Values.serviceMonitor.labels) }}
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
{{ include "quorate.metadata" (dict "root" $ "name" $name "wave" -2) }}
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
