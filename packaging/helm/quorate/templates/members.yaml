{{- /* The members file and its two Jobs: docs/internals/decisions/members-file.md. */ -}}
{{- $name := include "quorate.name" . }}
{{- if and .Values.forceNewCluster (eq .Values.consensus "multipaxos") }}
{{- fail "forceNewCluster needs raft or zab; restore a backup instead" }}
{{- end }}
{{- /* A hook, so that the members know the new size before the StatefulSet stops any pod. A rollback creates the Jobs of its revision again. */}}
{{- range list "pre-rollback" "pre-install,pre-upgrade" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  labels: {{- include "quorate.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ . }}
    helm.sh/hook-weight: "0"
data:
  members: |
    {{- range until (int $.Values.replicas) }}
    {{ $name }}-{{ . }}={{ include "quorate.peerUrl" (list $ .) }}
    {{- end }}
    {{- if eq . "pre-rollback" }}
    no-bootstrap
    {{- else if $.Values.forceNewCluster }}
    force-new-cluster {{ $.Values.forceNewCluster }}
    {{- end }}
{{- end }}
{{- /* A rollback always waits. */}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-wait-removed
  labels: {{- include "quorate.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ if and .Values.waitForRemoval (not .Values.forceNewCluster) }}pre-upgrade,{{ end }}pre-rollback
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "quorate.labels" . | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "quorate.memberJob" (list . "wait-removed") | nindent 6 }}
{{- $bootstraps := .Values.bootstrap }}
{{- if kindIs "invalid" $bootstraps }}
{{- $bootstraps = .Release.IsInstall }}
{{- /* An upgrade that corrects a failed installation must not delete its Job. */}}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- if and (regexMatch (printf "^%s-bootstrap-[0-9a-f]{8}$" $name) .metadata.name) (not (dig "status" "succeeded" 0 .)) }}
{{- $bootstraps = true }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $bootstraps (not (include "quorate.restoresOffline" .)) }}
{{- include "quorate.refuseOldVolumes" (list . .Values.replicas "delete it, raise replicas to include it, or set bootstrap=false") }}
---
{{ include "quorate.job" (list . "bootstrap" (include "quorate.memberJob" (list . "bootstrap")) (toString .Values.replicas)) }}
{{- end }}
