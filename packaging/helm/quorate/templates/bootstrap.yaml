{{- /* The request to create an empty cluster: a Job, and its own copy of the members file. */ -}}
{{- $hooks := include "quorate.usesHooks" . }}
{{- $file := printf "%s-bootstrap" (include "quorate.stableName" .) }}
{{- $bootstraps := .Values.bootstrap }}
{{- if or .Values.restore.folder .Values.standby }}
{{- if $bootstraps }}
{{- fail "bootstrap=true creates an empty cluster; set it to false for a restore or a standby" }}
{{- end }}
{{- else if and $hooks (kindIs "invalid" $bootstraps) }}
{{- /* Only Helm knows this. For other tools, every sync is an installation. */}}
{{- $bootstraps = and .Release.IsInstall (not (include "quorate.resumesAfterScaleDown" .)) }}
{{- /* An upgrade that corrects a failed installation must not delete its Job. */}}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- if and (regexMatch (printf "^%s-bootstrap-[0-9a-f]{8}$" (include "quorate.name" $)) .metadata.name) (not (dig "status" "succeeded" 0 .)) }}
{{- $bootstraps = true }}
{{- end }}
{{- end }}
{{- end }}
{{- /*
A rollback creates the Job of its revision again, but leaves this file as the last upgrade wrote it.
Without hooks the file is immutable, so a forgotten bootstrap=true never applies to other pods.
*/}}
{{- if or $hooks $bootstraps }}
apiVersion: v1
kind: ConfigMap
{{ include "quorate.metadata" (dict "root" . "name" $file "wave" -3 "hook" "pre-install,pre-upgrade") }}
immutable: {{ not $hooks }}
data:
  members: |
    {{- include "quorate.members" . | trim | nindent 4 }}
    {{- if not $bootstraps }}
    no-bootstrap
    {{- end }}
{{- end }}
{{- if $bootstraps }}
{{- include "quorate.refuseOldVolumes" (list . .Values.replicas "delete it, raise replicas to include it, or set bootstrap=false") }}
{{- $input := .Values.replicas }}
{{- /* The installation's Job may still exist. It is complete, so a later request needs a Job with another name. */}}
{{- if and .Values.bootstrap .Release.IsUpgrade }}
{{- $input = list $input "upgrade" }}
{{- end }}
---
{{ include "quorate.job" (dict "root" . "purpose" "bootstrap" "spec" (include "quorate.memberJob" (list . $file "bootstrap")) "input" $input) }}
{{- end }}
