{{- $name := include "quorate.name" . }}
{{- $scheme := include "quorate.scheme" . }}
{{- $host := printf "$(POD_NAME).%s" (include "quorate.domain" .) }}
{{- $tls := include "quorate.tlsSecret" . }}
{{- $backupLogin := include "quorate.backupLoginSecret" . }}
{{- if and .Values.tls.requireClientCertificates (not $tls) }}
{{- fail "tls.requireClientCertificates needs tls.secret or tls.certManager.issuerRef" }}
{{- end }}
{{- /* These would hide a pod's data, or make it another member. */}}
{{- range .Values.extraArgs }}
{{- if regexMatch "^--(name|data-dir|wal-dir|config-file|members-file|consensus|initial-advertise-peer-urls)(=|$)" . }}
{{- fail (printf "extraArgs must not contain %s, because the chart decides where a member and its data are" .) }}
{{- end }}
{{- end }}
{{- range .Values.extraEnv }}
{{- if regexMatch "^ETCD_(CONFIG_FILE|WAL_DIR|DATA_DIR)$" (toString .name) }}
{{- fail (printf "extraEnv must not contain %s, because the chart decides where a member's data is, and how it is protected" .name) }}
{{- end }}
{{- end }}
{{- range .Values.extraVolumeMounts }}
{{- if regexMatch "^/(var/lib/quorate|etc/quorate/members)(/|$)" (clean .mountPath) }}
{{- fail (printf "extraVolumeMounts must not hide the chart's files in %s" .mountPath) }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
{{ include "quorate.metadata" (dict "root" . "name" $name) }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ if .Values.restore.folder }}1{{ else }}{{ add .Values.replicas .Values.surplusReplicas }}{{ end }}
  podManagementPolicy: Parallel # no member is ready before a majority runs
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "quorate.selector" . | nindent 6 }}
  template: # independent of the number of replicas, so that scaling restarts no pod
    metadata:
      labels: {{ merge (include "quorate.selector" . | fromYaml) .Values.podLabels .Values.commonLabels | toJson }}
      {{- include "quorate.fields" (dict "annotations" .Values.podAnnotations) | indent 6 }}
    spec:
      {{- include "quorate.pod" . | nindent 6 }}
      {{- include "quorate.serviceAccount" . | indent 6 }}
      {{- include "quorate.fields" (pick .Values "priorityClassName") | indent 6 }}
      affinity: {{ include "quorate.affinity" . }}
      # Zones are left to the affinity, because the scheduler ignores all soft constraints for a node that lacks the key of one.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          {{- if .Values.minNodes }}
          whenUnsatisfiable: DoNotSchedule
          minDomains: {{ .Values.minNodes }}
          nodeTaintsPolicy: Honor # a node on which no pod may run does not count as an empty one
          {{- else }}
          whenUnsatisfiable: ScheduleAnyway
          {{- end }}
          labelSelector:
            matchLabels: {{- include "quorate.selector" . | nindent 14 }}
      {{- if .Values.restore.folder }}
      initContainers: {{- include "quorate.restoreContainer" . | nindent 8 }}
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
            {{- if .Values.standby }}
            - --listen-standby-urls={{ $scheme }}://0.0.0.0:2479
            {{- end }}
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
            {{- if $backupLogin }}
            - --zookeeper-backup-users=file:/etc/quorate/backup-login/login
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
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}} # for extraArgs
            - {name: ETCD_HOST_LABEL, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            # Empty unless Kubernetes copies this label from the node to the pod.
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            {{- with .Values.maxClusterVersion }}
            - {name: ETCD_MAX_CLUSTER_VERSION, value: {{ quote . }}}
            {{- end }}
            {{- include "quorate.clientEnv" (list . $host) | nindent 12 }}
            {{- if $backupLogin }}
            - {name: QUORATE_ZOOKEEPER_LOGIN_FILE, value: /etc/quorate/backup-login/login} # for `kubectl exec`
            {{- end }}
            {{- include "quorate.items" .Values.extraEnv | indent 12 }}
          ports:
            - {name: etcd, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # An empty pod opens this port only when it has joined. It may wait for days, and a restart would not help.
          startupProbe:
            {{- include "quorate.probe" (list . "/livez") | indent 12 }}
            periodSeconds: 2
            failureThreshold: 1000000
          livenessProbe:
            {{- include "quorate.probe" (list . "/livez") | indent 12 }}
            timeoutSeconds: 5
            failureThreshold: 8
          # A removed member refuses clients, and they back off for longer each time. So it must leave the Service before their leases expire.
          readinessProbe:
            {{- include "quorate.probe" (list . "/readyz") | indent 12 }}
            timeoutSeconds: 5
            periodSeconds: 1
            failureThreshold: 2
          {{- /* A client that is sent away while its Service still leads here is refused, and then backs off for a second or more. */}}
          {{- if and .Values.shutdownDelaySeconds (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
          lifecycle:
            preStop: {sleep: {seconds: {{ .Values.shutdownDelaySeconds }}}}
          {{- end }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/quorate}
            - {name: members, mountPath: /etc/quorate/members, readOnly: true}
            {{- include "quorate.tlsMount" . | indent 12 }}
            {{- if .Values.zookeeper.jaasSecret }}
            - {name: jaas, mountPath: /etc/quorate/jaas, readOnly: true}
            {{- end }}
            {{- if $backupLogin }}
            - {name: backup-login, mountPath: /etc/quorate/backup-login, readOnly: true}
            {{- end }}
            {{- include "quorate.items" .Values.extraVolumeMounts | indent 12 }}
      volumes:
        - {name: members, configMap: {name: {{ $name }}-members}}
        {{- include "quorate.tlsVolume" . | indent 8 }}
        {{- with $backupLogin }}
        - {name: backup-login, secret: {secretName: {{ . | quote }}, optional: true}} # a member must start without it
        {{- end }}
        {{- with .Values.zookeeper.jaasSecret }}
        - {name: jaas, secret: {secretName: {{ . | quote }}}}
        {{- end }}
        {{- if .Values.restore.folder }}
        {{- include "quorate.repositoryVolumes" (list . .Values.restore.claim) | indent 8 }}
        {{- end }}
        {{- include "quorate.items" .Values.extraVolumes | indent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- /* A claim inherits the label by which Argo CD may recognize its own resources. */}}
        {{- if not (include "quorate.usesHooks" .) }}
        annotations: {{- include "quorate.keep" . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: {{ .Values.storage.size }}}
        {{- include "quorate.fields" (dict "storageClassName" .Values.storage.className) | indent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "quorate.metadata" (dict "root" . "name" $name) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "quorate.selector" . | nindent 6 }}

{{- /* The user's affinity, and the rules that keep the members apart. The scheduler ranks these above a node's free resources. */}}
{{- define "quorate.affinity" -}}
{{- $members := dict "matchLabels" (include "quorate.selector" . | fromYaml) }}
{{- $zone := dict "topologyKey" "topology.kubernetes.io/zone" "labelSelector" $members }}
{{- $node := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $members }}
{{- $added := dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $zone) (dict "weight" 50 "podAffinityTerm" $node)) }}
{{- if .Values.requireSeparateNodes }}
{{- $_ := set $added "requiredDuringSchedulingIgnoredDuringExecution" (list $node) }}
{{- end }}
{{- $rules := deepCopy (.Values.affinity.podAntiAffinity | default dict) }}
{{- range $kind, $terms := $added }}
{{- $_ := set $rules $kind (concat (get $rules $kind | default list) $terms) }}
{{- end }}
{{- set (deepCopy .Values.affinity) "podAntiAffinity" $rules | toJson }}
{{- end }}

{{- define "quorate.items" -}}
{{- range . }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- /* Takes the root context and a path. A standby has no metrics port, and the kubelet has no client certificate. */}}
{{- define "quorate.probe" -}}
{{- $ := first . }}
{{- if not $.Values.standby }}
httpGet: {path: {{ last . }}, port: metrics}
{{- else if $.Values.tls.requireClientCertificates }}
tcpSocket: {port: 2479}
{{- else }}
httpGet: {path: {{ last . }}, port: 2479, scheme: {{ include "quorate.scheme" $ | upper }}}
{{- end }}
{{- end }}
