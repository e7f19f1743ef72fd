{{/* Short enough for the names of a CronJob and of the Jobs. */}}
{{- define "quorate.name" -}}
{{- ternary .Release.Name (printf "%s-quorate" .Release.Name) (contains "quorate" .Release.Name) | trunc 39 | trimSuffix "-" -}}
{{- end }}

{{/* The DNS name of the headless Service. Each pod's name is below it. */}}
{{- define "quorate.domain" -}}
{{ include "quorate.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "quorate.clientHost" -}}
{{ include "quorate.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Empty without TLS. */}}
{{- define "quorate.tlsSecret" -}}
{{- .Values.tls.secret | default (ternary "" (printf "%s-tls" (include "quorate.name" .)) (empty .Values.tls.certManager.issuerRef)) -}}
{{- end }}

{{- define "quorate.scheme" -}}
{{ if include "quorate.tlsSecret" . }}https{{ else }}http{{ end }}
{{- end }}

{{/* Takes the root context and a pod's ordinal. */}}
{{- define "quorate.peerUrl" -}}
{{- $ := first . -}}
{{ include "quorate.scheme" $ }}://{{ include "quorate.name" $ }}-{{ last . }}.{{ include "quorate.domain" $ }}:2380
{{- end }}

{{/*
Fails if a pod from this ordinal on has a volume. Its old cluster could run beside a new one. Takes the root context, the ordinal and
the remedy. Only Helm itself can look this up; `helm template` finds nothing.
*/}}
{{- define "quorate.refuseOldVolumes" -}}
{{- $ := first . }}
{{- $remedy := last . }}
{{- range untilStep (int (index . 1)) 9 1 }}
{{- $claim := printf "data-%s-%d" (include "quorate.name" $) . }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- fail (printf "the claim %s may have the data of an earlier cluster: %s" $claim $remedy) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The enabled TiKV key spaces, with commas between them. */}}
{{- define "quorate.keySpaces" -}}
{{ list (ternary "raw" "" .Values.tikv.raw) (ternary "txn" "" .Values.tikv.txn) | compact | join "," }}
{{- end }}

{{/* Not empty while a Job writes the first pod's volume. */}}
{{- define "quorate.restoresOffline" -}}
{{ if and .Values.restore.folder (ne .Values.restore.api "tikv") }}true{{ end }}
{{- end }}

{{- define "quorate.servesZookeeperAdmin" -}}
{{ if and .Values.zookeeper.enabled .Values.backup.schedule }}true{{ end }}
{{- end }}

{{- define "quorate.labels" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The labels of the members' pods. Those of the Jobs must not match. */}}
{{- define "quorate.selector" -}}
{{ include "quorate.labels" . }}
app.kubernetes.io/component: member
{{- end }}

{{/* What all pods have in common: the restricted Pod Security Standard, and no access to the Kubernetes API. */}}
{{- define "quorate.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  {{- dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") | merge (deepCopy .Values.podSecurityContext) | toYaml | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "quorate.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "quorate.tlsVolume" -}}
{{- with include "quorate.tlsSecret" . }}
- {name: tls, secret: {secretName: {{ . | quote }}}}
{{- end }}
{{- end }}

{{- define "quorate.tlsMount" -}}
{{- if include "quorate.tlsSecret" . }}
- {name: tls, mountPath: /etc/quorate/tls, readOnly: true}
{{- end }}
{{- end }}

{{- define "quorate.peerTlsFlags" -}}
{{- if include "quorate.tlsSecret" . }}
- --peer-cert-file=/etc/quorate/tls/tls.crt
- --peer-key-file=/etc/quorate/tls/tls.key
- --peer-trusted-ca-file=/etc/quorate/tls/ca.crt
{{- end }}
{{- end }}

{{/* The variables with which a `quorate` command reaches the cluster. Takes the root context and the host. */}}
{{- define "quorate.clientEnv" -}}
{{- $ := first . -}}
- {name: ETCDCTL_ENDPOINTS, value: "{{ include "quorate.scheme" $ }}://{{ last . }}:2379"}
{{- if include "quorate.tlsSecret" $ }}
- {name: ETCDCTL_CACERT, value: /etc/quorate/tls/ca.crt}
- {name: ETCDCTL_CERT, value: /etc/quorate/tls/tls.crt}
- {name: ETCDCTL_KEY, value: /etc/quorate/tls/tls.key}
{{- end }}
{{- end }}

{{- define "quorate.rootEnv" -}}
{{ include "quorate.clientEnv" (list . (include "quorate.clientHost" .)) }}
{{- with .Values.etcd.passwordsSecret }}
- {name: ETCDCTL_USER, value: root}
- {name: ETCDCTL_PASSWORD, valueFrom: {secretKeyRef: {name: {{ . | quote }}, key: root}}}
{{- end }}
{{- end }}

{{/* The pod of `quorate member COMMAND`. Takes the root context and the command. */}}
{{- define "quorate.memberJob" -}}
{{- $ := first . -}}
{{ include "quorate.pod" $ }}
containers:
  - name: quorate
    {{- include "quorate.container" $ | nindent 4 }}
    command:
      - quorate
      - member
      - {{ last . }}
      - /etc/quorate/members/members
      - --wait=86400
      {{- if eq (last .) "wait-removed" }}
      - --surplus={{ range $i, $ordinal := untilStep (int $.Values.replicas) 10 1 }}{{ if $i }},{{ end }}{{ include "quorate.peerUrl" (list $ $ordinal) }}{{ end }}
      {{- end }}
      {{- include "quorate.peerTlsFlags" $ | indent 6 }}
    volumeMounts:
      - {name: members, mountPath: /etc/quorate/members, readOnly: true}
      {{- include "quorate.tlsMount" $ | indent 6 }}
volumes:
  - {name: members, configMap: {name: {{ include "quorate.name" $ }}-members}}
  {{- include "quorate.tlsVolume" $ | indent 2 }}
{{- end }}

{{/*
A Job that runs once. Takes the root context, its purpose, the pod's spec, and any other text whose change must run it again.
A Job is immutable, so a change gives it a new name.
*/}}
{{- define "quorate.job" -}}
{{- $ := first . -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "quorate.name" $ }}-{{ index . 1 }}-{{ rest . | join "" | sha256sum | trunc 8 }}
  labels: {{- include "quorate.labels" $ | nindent 4 }}
spec:
  template:
    metadata:
      labels: {{- include "quorate.labels" $ | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- index . 2 | nindent 6 }}
{{- end }}
