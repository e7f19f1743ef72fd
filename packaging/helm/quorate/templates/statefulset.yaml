{{- $name := include "quorate.name" . }}
{{- $scheme := include "quorate.scheme" . }}
{{- $host := printf "$(POD_NAME).%s" (include "quorate.domain" .) }}
{{- $tls := include "quorate.tlsSecret" . }}
{{- if and .Values.tls.requireClientCertificates (not $tls) }}
{{- fail "tls.requireClientCertificates needs tls.secret or tls.certManager.issuerRef" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ if include "quorate.restoresOffline" . }}0{{ else }}{{ .Values.replicas }}{{ end }}
  podManagementPolicy: Parallel # no member is ready before a majority runs
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "quorate.selector" . | nindent 6 }}
  template: # independent of the number of replicas, so that scaling restarts no pod
    metadata:
      labels: {{- include "quorate.selector" . | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "quorate.pod" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          {{- if and $.Values.minNodes (eq . "kubernetes.io/hostname") }}
          whenUnsatisfiable: DoNotSchedule
          minDomains: {{ $.Values.minNodes }}
          nodeTaintsPolicy: Honor # a node on which no pod may run does not count as an empty one
          {{- else }}
          whenUnsatisfiable: ScheduleAnyway
          {{- end }}
          labelSelector:
            matchLabels: {{- include "quorate.selector" $ | nindent 14 }}
        {{- end }}
      {{- if .Values.requireSeparateNodes }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "quorate.selector" . | nindent 18 }}
      {{- end }}
      containers:
        - name: quorate
          {{- include "quorate.container" . | nindent 10 }}
          command:
            - quorate
            - serve
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/quorate/member
            - --members-file=/etc/quorate/members/members
            - --consensus={{ .Values.consensus }}
            - --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
            - --initial-advertise-peer-urls={{ $scheme }}://{{ $host }}:2380
            - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
            - --advertise-client-urls={{ $scheme }}://{{ $host }}:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --auto-compaction-mode={{ .Values.etcd.compaction.mode }}
            {{- $retention := .Values.etcd.compaction.retention }}
            - --auto-compaction-retention={{ if kindIs "string" $retention }}{{ $retention }}{{ else }}{{ int64 $retention }}{{ end }}
            {{- if $tls }}
            {{- include "quorate.peerTlsFlags" . | indent 12 }}
            # Pods and Jobs have changing addresses. A member's certificate is known by this name instead.
            - --peer-skip-client-san-verification
            - --peer-cert-allowed-hostname={{ include "quorate.domain" . }}
            - --cert-file=/etc/quorate/tls/tls.crt
            - --key-file=/etc/quorate/tls/tls.key
            {{- end }}
            {{- if .Values.tls.requireClientCertificates }}
            - --client-cert-auth
            - --trusted-ca-file=/etc/quorate/tls/ca.crt
            {{- end }}
            {{- if and .Values.zookeeper.enabled $tls }}
            - --zookeeper-listen=127.0.0.1:2181
            - --zookeeper-secure-listen=0.0.0.0:2281
            {{- else if .Values.zookeeper.enabled }}
            - --zookeeper-listen=0.0.0.0:2181
            {{- end }}
            {{- if and .Values.zookeeper.enabled .Values.zookeeper.jaasSecret }}
            - --zookeeper-jaas-file=/etc/quorate/jaas/jaas.conf
            {{- end }}
            {{- if include "quorate.servesZookeeperAdmin" . }}
            - --zookeeper-admin-listen=0.0.0.0:8080
            {{- end }}
            {{- if .Values.tikv.raw }}
            - --tikv-raw-listen=0.0.0.0:20160
            - --tikv-raw-advertise={{ $host }}:20160
            {{- end }}
            {{- if .Values.tikv.txn }}
            - --tikv-txn-listen=0.0.0.0:21160
            - --tikv-txn-advertise={{ $host }}:21160
            {{- end }}
            {{- if include "quorate.keySpaces" . }}
            - --range-host=$(NODE_NAME)
            - --range-zone=$(ZONE)
            {{- if $tls }}
            - --tikv-cert-file=/etc/quorate/tls/tls.crt
            - --tikv-key-file=/etc/quorate/tls/tls.key
            {{- end }}
            {{- if .Values.tls.requireClientCertificates }}
            - --tikv-trusted-ca-file=/etc/quorate/tls/ca.crt
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            # Empty unless Kubernetes copies this label from the node to the pod.
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            {{- include "quorate.clientEnv" (list . $host) | nindent 12 }}
          ports:
            - {name: etcd, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # An empty pod opens this port only when it has joined. It may wait for days, and a restart would not help.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            failureThreshold: 1000000
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 8
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            timeoutSeconds: 5
            periodSeconds: 5
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/quorate}
            - {name: members, mountPath: /etc/quorate/members, readOnly: true}
            {{- include "quorate.tlsMount" . | indent 12 }}
            {{- if .Values.zookeeper.jaasSecret }}
            - {name: jaas, mountPath: /etc/quorate/jaas, readOnly: true}
            {{- end }}
      volumes:
        - {name: members, configMap: {name: {{ $name }}-members}}
        {{- include "quorate.tlsVolume" . | indent 8 }}
        {{- with .Values.zookeeper.jaasSecret }}
        - {name: jaas, secret: {secretName: {{ . | quote }}}}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "quorate.dataClaim" . | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "quorate.selector" . | nindent 6 }}

{{- define "quorate.dataClaim" -}}
accessModes: [ReadWriteOnce]
resources:
  requests: {storage: {{ .Values.storage.size }}}
{{- with .Values.storage.className }}
storageClassName: {{ . | quote }}
{{- end }}
{{- end }}
