{{/* Distinguishes the pods of several clusters in one release. */}}
{{- define "quorate.appName" -}}
{{- $default := ternary "quorate" "" (eq .Chart.Name "quorate") -}}
{{- coalesce .Values.nameOverride .Values.fullnameOverride $default | required "a subchart with an alias needs its own nameOverride" -}}
{{- end }}

{{/* Short enough for the names of a CronJob and of the Jobs. */}}
{{- define "quorate.name" -}}
{{- $app := include "quorate.appName" . -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-%s" .Release.Name $app) (contains $app .Release.Name)) | trunc 39 | trimSuffix "-" -}}
{{- end }}

{{/* A name that no value changes. */}}
{{- define "quorate.stableName" -}}
{{ list .Release.Name (kebabcase .Chart.Name) | uniq | join "-" }}
{{- end }}

{{/* Not empty if Helm itself applies the chart. With a cluster, `lookup` returns a list object even if there are no Jobs. */}}
{{- define "quorate.usesHooks" -}}
{{ if or .Values.helmHooks (and (kindIs "invalid" .Values.helmHooks) (lookup "batch/v1" "Job" .Release.Namespace "")) }}true{{ end }}
{{- end }}

{{/* The entries of a dict that are not empty, each on a new line. */}}
{{- define "quorate.fields" -}}
{{- range $key, $value := . }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Takes a dict with root and name, and optionally labels, annotations, hook and wave. A negative wave orders the resource before the
StatefulSet: it is the weight of Helm's hook, or Argo CD's sync wave.
*/}}
{{- define "quorate.metadata" -}}
{{- $order := dict }}
{{- if and .hook (include "quorate.usesHooks" .root) }}
{{- $order = dict "helm.sh/hook" .hook "helm.sh/hook-weight" (toString .wave) }}
{{- else if .wave }}
{{- $order = dict "argocd.argoproj.io/sync-wave" (toString .wave) }}
{{- end -}}
metadata:
  name: {{ .name }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{ merge dict (.labels | default dict) (include "quorate.labels" .root | fromYaml) .root.Values.commonLabels | toJson }}
  {{- include "quorate.fields" (dict "annotations" (merge $order (.annotations | default dict) .root.Values.commonAnnotations)) | indent 2 }}
{{- end }}

{{/* The annotations that forbid Helm, Argo CD and Flux to delete a resource. */}}
{{- define "quorate.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
kustomize.toolkit.fluxcd.io/prune: disabled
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

{{- define "quorate.members" -}}
{{- range until (int .Values.replicas) }}
{{ include "quorate.name" $ }}-{{ . }}={{ include "quorate.peerUrl" (list $ .) }}
{{- end }}
{{- end }}

{{/* The search for surplus pods and volumes ends before this ordinal. Ordinals have no gaps, so the first few suffice. */}}
{{- define "quorate.ordinalLimit" -}}
{{ max 10 (add .Values.replicas 5) }}
{{- end }}

{{/*
Fails if a pod from this ordinal on has a volume. Its old cluster could run beside a new one. Takes the root context, the ordinal and
the remedy. Only Helm itself can look this up; `helm template` finds nothing.
*/}}
{{- define "quorate.refuseOldVolumes" -}}
{{- $ := first . }}
{{- $remedy := last . }}
{{- range untilStep (int (index . 1)) (int (include "quorate.ordinalLimit" $)) 1 }}
{{- $claim := printf "data-%s-%d" (include "quorate.name" $) . }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- fail (printf "the claim %s may have the data of an earlier cluster: %s" $claim $remedy) }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Not empty if an uninstalled release has left the volumes of its members, which all get a pod again, and also those of members that it
had removed. Its cluster then continues. Without a request for a new one, the surplus volumes are no danger.
*/}}
{{- define "quorate.resumesAfterScaleDown" -}}
{{- $name := include "quorate.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $file := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-members" $name) | dig "data" "members" "" }}
{{- $listed := len (regexFindAll "=https?://" $file -1) }}
{{- $hasData := false }}
{{- $hasSurplus := false }}
{{- range until (int (include "quorate.ordinalLimit" .)) }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name .) }}
{{- $hasData = or $hasData (lt . $listed) }}
{{- $hasSurplus = or $hasSurplus (ge . $replicas) }}
{{- end }}
{{- end }}
{{- if and $hasData $hasSurplus (le $listed $replicas) }}true{{ end }}
{{- end }}

{{/* The enabled TiKV key spaces, with commas between them. */}}
{{- define "quorate.keySpaces" -}}
{{ list (ternary "raw" "" .Values.tikv.raw) (ternary "txn" "" .Values.tikv.txn) | compact | join "," }}
{{- end }}

{{- define "quorate.labels" -}}
app.kubernetes.io/name: {{ include "quorate.appName" . | quote }}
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
{{- include "quorate.fields" (set (pick .Values "nodeSelector" "tolerations") "imagePullSecrets" .Values.image.pullSecrets) }}
{{- end }}

{{- define "quorate.serviceAccount" -}}
{{- $created := ternary (include "quorate.name" .) "" .Values.serviceAccount.create }}
{{- include "quorate.fields" (dict "serviceAccountName" (.Values.serviceAccount.name | default $created)) }}
{{- end }}

{{- define "quorate.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "quorate.jobContainer" -}}
{{ include "quorate.container" . }}
resources: {{ toJson .Values.jobs.resources }}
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
- {name: ETCDCTL_ENDPOINTS, value: "{{ include "quorate.scheme" $ }}://{{ last . }}:{{ ternary 2479 2379 $.Values.standby }}"}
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

{{/* The pod of `quorate member COMMAND`. Takes the root context, the ConfigMap with the file, and the command. */}}
{{- define "quorate.memberJob" -}}
{{- $ := first . -}}
containers:
  - name: quorate
    {{- include "quorate.jobContainer" $ | nindent 4 }}
    command:
      - quorate
      - member
      - {{ last . }}
      - /etc/quorate/members/members
      - --wait=86400
      {{- if eq (last .) "wait-removed" }}
      - --surplus={{ range $i, $ordinal := untilStep (int $.Values.replicas) (int (include "quorate.ordinalLimit" $)) 1 }}{{ if $i }},{{ end }}{{ include "quorate.peerUrl" (list $ $ordinal) }}{{ end }}
      {{- end }}
      {{- include "quorate.peerTlsFlags" $ | indent 6 }}
    volumeMounts:
      - {name: members, mountPath: /etc/quorate/members, readOnly: true}
      {{- include "quorate.tlsMount" $ | indent 6 }}
volumes:
  - {name: members, configMap: {name: {{ index . 1 }}}}
  {{- include "quorate.tlsVolume" $ | indent 2 }}
{{- end }}

{{/* The pod template of a Job. Takes a dict with root, spec (the containers and volumes), and optionally hook. */}}
{{- define "quorate.jobPod" -}}
{{- $values := .root.Values -}}
metadata:
  labels: {{ merge (include "quorate.labels" .root | fromYaml) $values.jobs.podLabels $values.commonLabels | toJson }}
  {{- include "quorate.fields" (dict "annotations" $values.jobs.podAnnotations) | indent 2 }}
spec:
  restartPolicy: Never
  {{- include "quorate.pod" .root | nindent 2 }}
  {{- include "quorate.fields" (pick $values.jobs "affinity") | indent 2 }}
  {{- /* A pre- hook runs before Helm creates the account. */}}
  {{- if not (and (hasPrefix "pre-" (.hook | default "")) $values.serviceAccount.create) }}
  {{- include "quorate.serviceAccount" .root | indent 2 }}
  {{- end }}
  {{- .spec | nindent 2 }}
{{- end }}

{{/*
A Job that runs once. Takes the dicts of quorate.jobPod and quorate.metadata in one, with purpose instead of name. A Job is immutable,
so a change of its pod or of the optional input gives it a new name. Helm replaces a hook by itself.
*/}}
{{- define "quorate.job" -}}
{{- $pod := include "quorate.jobPod" . }}
{{- $hash := ternary (list $pod .input | toJson | sha256sum | trunc 8) "" (empty .hook) }}
{{- $name := list (include "quorate.name" .root) .purpose $hash | compact | join "-" }}
{{- $_ := set . "annotations" (merge dict (.annotations | default dict) .root.Values.jobs.annotations) -}}
apiVersion: batch/v1
kind: Job
{{ include "quorate.metadata" (set . "name" $name) }}
spec:
  {{- if .hook }}
  backoffLimit: 0
  {{- end }}
  template: {{- $pod | nindent 4 }}
{{- end }}
