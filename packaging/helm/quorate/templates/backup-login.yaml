{{- $name := include "quorate.backupLoginSecret" . }}
{{- if and $name (not .Values.backup.zookeeperLoginSecret) }}
{{- $live := lookup "v1" "Secret" .Release.Namespace $name }}
apiVersion: v1
kind: Secret
{{ include "quorate.metadata" (dict "root" . "name" $name) }}
data:
  login: {{ dig "data" "login" (printf "backup:%s" (randAlphaNum 32) | b64enc) $live }}
{{- end }}
