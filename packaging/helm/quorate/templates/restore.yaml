{{- /*
The backup is written to the first pod's volume, as a cluster of one. The other pods join it later.
This is an init container, because a Job would need a rendered claim, which a tool could prune. It refuses a volume that has data.
*/ -}}
{{- define "quorate.restoreContainer" -}}
{{- $pod := printf "%s-0" (include "quorate.name" .) -}}
{{- $repository := list . .Values.restore.claim -}}
- name: restore
  {{- include "quorate.container" . | nindent 2 }}
  command:
    - quorate
    {{- if .Values.standby }}
    - import
    - etcd
    - /backups/{{ .Values.restore.folder }}
    {{- else }}
    - restore
    - {{ include "quorate.repository" $repository }}
    {{- if ne .Values.restore.folder "latest" }}
    - --backup={{ .Values.restore.folder }}
    {{- end }}
    {{- range .Values.restore.extraArgs }}
    - {{ . | quote }}
    {{- end }}
    {{- end }}
    - --name=$(POD_NAME) # fails in any other pod, as after `kubectl scale`
    - --data-dir=/var/lib/quorate/member
    - --consensus={{ .Values.consensus }}
    - --initial-cluster={{ $pod }}={{ include "quorate.peerUrl" (list . 0) }}
  env:
    - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    # The container cannot start without this key, which cannot be added once a cluster exists.
    - {name: MAY_RESTORE, valueFrom: {configMapKeyRef: {name: {{ include "quorate.stableName" . }}-fixed, key: mayRestore}}}
    {{- include "quorate.repositoryEnv" $repository | indent 4 }}
  resources: {{ toJson .Values.resources }}
  volumeMounts:
    - {name: data, mountPath: /var/lib/quorate}
    {{- include "quorate.repositoryMounts" $repository | indent 4 }}
{{- end }}

{{- /* A rollback to this revision would repeat the restore. This hook fails, because there is no such command. */ -}}
{{- define "quorate.noRollbackJob" -}}
containers:
  - name: quorate
    {{- include "quorate.jobContainer" . | nindent 4 }}
    command: [quorate, no-rollback-to-restore]
{{- end }}

{{- if and .Values.restore.folder .Values.standby (not .Values.restore.claim) }}
{{- fail "a standby needs restore.claim" }}
{{- end }}
{{- if and .Values.restore.folder (include "quorate.usesHooks" .) }}
{{ include "quorate.job" (dict "root" . "purpose" "no-rollback-to-restore" "spec" (include "quorate.noRollbackJob" .) "hook" "pre-rollback" "wave" -3) }}
{{- end }}
