{{- /* The members file and the Job that waits for it: docs/internals/design/membership.md#the-members-file. */ -}}
{{- $file := printf "%s-members" (include "quorate.name" .) }}
{{- /* The members must know the new size before the StatefulSet stops any pod. */}}
apiVersion: v1
kind: ConfigMap
{{ include "quorate.metadata" (dict "root" . "name" $file "wave" -2 "hook" "pre-install,pre-upgrade,pre-rollback") }}
data:
  members: |
    # begin members
    {{- include "quorate.members" . | trim | nindent 4 }}
    {{- with .Values.forceNewCluster }}
    force-new-cluster {{ . }}
    {{- end }}
    # end members
{{- $waits := and .Values.waitForRemoval (not .Values.forceNewCluster) }}
{{- $job := dict "root" . "purpose" "wait-removed" "spec" (include "quorate.memberJob" (list . $file "wait-removed")) "wave" -1 }}
{{- if include "quorate.usesHooks" . }}
{{- /* A rollback always waits. */}}
{{- $_ := set $job "hook" (ternary "pre-upgrade,pre-rollback" "pre-rollback" $waits) }}
---
{{ include "quorate.job" (set $job "annotations" (dict "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded")) }}
{{- else if $waits }}
{{- /* Argo CD must run it in each sync: the Job of an earlier scale-down may still exist. */}}
---
{{ include "quorate.job" (set $job "annotations" (dict "argocd.argoproj.io/hook" "Sync" "argocd.argoproj.io/hook-delete-policy" "BeforeHookCreation,HookSucceeded")) }}
{{- end }}
