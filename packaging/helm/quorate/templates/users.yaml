{{- define "quorate.usersJob" -}}
containers:
  - name: quorate
    {{- include "quorate.jobContainer" . | nindent 4 }}
    command: [quorate, user, apply, /etc/quorate/users/users, --passwords=/etc/quorate/passwords, --wait=3600]
    env:
      {{- include "quorate.clientEnv" (list . (include "quorate.clientHost" .)) | nindent 6 }}
      {{- with include "quorate.backupLoginSecret" . }}
      - {name: QUORATE_ZOOKEEPER_LOGIN, valueFrom: {secretKeyRef: {name: {{ . | quote }}, key: login}}}
      {{- end }}
    volumeMounts:
      - {name: users, mountPath: /etc/quorate/users, readOnly: true}
      - {name: passwords, mountPath: /etc/quorate/passwords, readOnly: true}
      {{- include "quorate.tlsMount" . | indent 6 }}
volumes:
  - {name: users, configMap: {name: {{ include "quorate.name" . }}-users}}
  - {name: passwords, secret: {secretName: {{ .Values.etcd.passwordsSecret | quote }}}}
  {{- include "quorate.tlsVolume" . | indent 2 }}
{{- end }}

{{- if and .Values.etcd.users (not .Values.etcd.passwordsSecret) }}
{{- fail "etcd.users needs etcd.passwordsSecret" }}
{{- end }}
{{- if and .Values.etcd.passwordsSecret (not .Values.standby) (not .Values.restore.folder) }}
apiVersion: v1
kind: ConfigMap
{{ include "quorate.metadata" (dict "root" . "name" (printf "%s-users" (include "quorate.name" .))) }}
data:
  users: |
    # NAME TYPE PREFIX
    {{- range $user := .Values.etcd.users }}
    {{- range .permissions }}
    {{ $user.name }} {{ .type }} {{ .prefix }}
    {{- end }}
    {{- end }}
---
{{- /* Each upgrade runs it again, because the Secret may have changed. */}}
{{ include "quorate.job" (dict "root" . "purpose" "users" "spec" (include "quorate.usersJob" .) "input" (list .Values.etcd.users .Release.Revision)) }}
{{- end }}
