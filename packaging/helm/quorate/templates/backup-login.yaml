{{- $name := include "quorate.backupLoginSecret" . }}
{{- if and $name (not .Values.backup.zookeeperLoginSecret) }}
{{- $live := lookup "v1" "Secret" .Release.Namespace $name }}
{{- /* Argo CD renders a new password each time. It does not report that as a difference if the Secret is a hook. */}}
{{- $hook := ternary dict (dict "argocd.argoproj.io/hook" "PreSync") (not (empty (or .Values.backup.schedule .Values.backup.continuous))) }}
apiVersion: v1
kind: Secret
{{ include "quorate.metadata" (dict "root" . "name" $name "annotations" $hook) }}
data:
  login: {{ dig "data" "login" (printf "backup:%s" (randAlphaNum 32) | b64enc) $live }}
{{- end }}
