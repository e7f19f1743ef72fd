{{- /* The next four take the root context and the claim. Without a claim, the repository is backup.repository. */ -}}
{{- define "quorate.repository" -}}
{{ ternary (first .).Values.backup.repository "/backups" (empty (last .)) | required "set backup.claim (restore.claim for a restore), or backup.repository" | quote }}
{{- end }}

{{- define "quorate.repositoryEnv" -}}
{{- range (first .).Values.backup.env }}
- {{ toJson . }}
{{- end }}
{{- if (first .).Values.backup.encryptionSecret }}
- {name: QUORATE_ENCRYPTION_KEY_FILE, value: /etc/quorate/backup/key}
{{- end }}
{{- end }}

{{- define "quorate.repositoryMounts" -}}
{{- if last . }}
- {name: backups, mountPath: /backups, readOnly: {{ not (empty (first .).Values.restore.folder) }}}
{{- end }}
{{- if (first .).Values.backup.encryptionSecret }}
- {name: backup-key, mountPath: /etc/quorate/backup, readOnly: true}
{{- end }}
{{- end }}

{{- define "quorate.repositoryVolumes" -}}
{{- if last . }}
- {name: backups, persistentVolumeClaim: {claimName: {{ last . | quote }}, readOnly: {{ not (empty (first .).Values.restore.folder) }}}}
{{- end }}
{{- with (first .).Values.backup.encryptionSecret }}
- {name: backup-key, secret: {secretName: {{ . | quote }}}}
{{- end }}
{{- end }}

{{- /* The Secret with the login that may back up the tree, and change the members and users. Empty without ZooKeeper. */ -}}
{{- define "quorate.backupLoginSecret" -}}
{{- if .Values.zookeeper.enabled }}
{{- .Values.backup.zookeeperLoginSecret | default (printf "%s-backup-login" (include "quorate.name" .)) }}
{{- end }}
{{- end }}

{{- /* Fails if the repository is not writable. It needs no cluster. */ -}}
{{- define "quorate.backupCheckContainer" -}}
{{- $repository := list . .Values.backup.claim -}}
- name: check
  {{- include "quorate.jobContainer" . | nindent 2 }}
  command: [quorate, backup, check, {{ include "quorate.repository" $repository }}]
  terminationMessagePolicy: FallbackToLogsOnError
  {{- with include "quorate.repositoryEnv" $repository }}
  env: {{- . | indent 4 }}
  {{- end }}
  {{- with include "quorate.repositoryMounts" $repository }}
  volumeMounts: {{- . | indent 4 }}
  {{- end }}
{{- end }}

{{- define "quorate.backupCheckPod" -}}
containers: {{- include "quorate.backupCheckContainer" . | nindent 2 }}
{{- with include "quorate.repositoryVolumes" (list . .Values.backup.claim) }}
volumes: {{- . | indent 2 }}
{{- end }}
{{- end }}

{{- define "quorate.backupPod" -}}
{{- $repository := list . .Values.backup.claim -}}
{{- if .Values.backup.continuous }}
# Without it, the pod would be ready while its first backup fails.
initContainers: {{- include "quorate.backupCheckContainer" . | nindent 2 }}
{{- end }}
containers:
  - name: quorate
    {{- include "quorate.jobContainer" . | nindent 4 }}
    command:
      - quorate
      - backup
      - {{ if .Values.backup.continuous }}run{{ else }}create{{ end }}
      - {{ include "quorate.repository" $repository }}
      - --keep={{ .Values.backup.keep }}
      {{- if .Values.backup.continuous }}
      - --keep-for={{ .Values.backup.keep }}h # also if gaps cause more backups
      {{- else if .Values.backup.maxAge }}
      - --max-age={{ .Values.backup.maxAge }}
      {{- end }}
      {{- range .Values.backup.extraArgs }}
      - {{ . | quote }}
      {{- end }}
    env:
      {{- include "quorate.rootEnv" . | nindent 6 }}
      {{- include "quorate.repositoryEnv" $repository | indent 6 }}
      {{- with include "quorate.backupLoginSecret" . }}
      - {name: QUORATE_ZOOKEEPER_LOGIN, valueFrom: {secretKeyRef: {name: {{ . | quote }}, key: login}}}
      {{- end }}
    volumeMounts:
      - {name: scratch, mountPath: /tmp} # for `kubectl exec` of verify, diff and undo
      {{- include "quorate.repositoryMounts" $repository | indent 6 }}
      {{- include "quorate.tlsMount" . | indent 6 }}
volumes:
  - {name: scratch, emptyDir: {}}
  {{- include "quorate.repositoryVolumes" $repository | indent 2 }}
  {{- include "quorate.tlsVolume" . | indent 2 }}
{{- end }}

{{- if and .Values.backup.schedule .Values.backup.continuous }}
{{- fail "set either backup.schedule or backup.continuous" }}
{{- end }}
{{- if and .Values.backup.claim .Values.backup.repository }}
{{- fail "set either backup.claim or backup.repository" }}
{{- end }}
{{- if and (or .Values.backup.schedule .Values.backup.continuous) (not .Values.restore.folder) (not .Values.standby) }}
{{- $pod := include "quorate.jobPod" (dict "root" . "spec" (include "quorate.backupPod" .)) }}
{{ include "quorate.metadata" (dict "root" . "name" (printf "%s-backup" (include "quorate.name" .))) }}
{{- if .Values.backup.continuous }}
{{- $selector := set (include "quorate.labels" . | fromYaml) "app.kubernetes.io/component" "backup" }}
apiVersion: apps/v1
kind: Deployment
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {{ toJson $selector }}}
  template: {{ mergeOverwrite (fromYaml $pod) (dict "metadata" (dict "labels" $selector) "spec" (dict "restartPolicy" "Always")) | toJson }}
{{- else }}
apiVersion: batch/v1
kind: CronJob
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    {{- with .Values.jobs.annotations }}
    metadata: {annotations: {{ toJson . }}}
    {{- end }}
    spec:
      template: {{- $pod | nindent 8 }}
{{- /* Nothing waits for a CronJob, but Helm waits for a hook. */}}
{{- $check := dict "root" . "purpose" "backup-check" "spec" (include "quorate.backupCheckPod" .) }}
{{- if include "quorate.usesHooks" . }}
{{- $_ := set $check "hook" "post-install,post-upgrade" }}
{{- $_ = set $check "wave" 0 }}
{{- $_ = set $check "annotations" (dict "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded") }}
{{- end }}
---
{{ include "quorate.job" $check }}
{{- end }}
{{- end }}
