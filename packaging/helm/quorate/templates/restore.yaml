{{- /* etcd's and ZooKeeper's data is written to the first pod's volume, as a cluster of one. The other pods join it later. */ -}}
{{- define "quorate.offlineRestoreJob" -}}
{{- $pod := printf "%s-0" (include "quorate.name" .) -}}
{{ include "quorate.pod" . }}
containers:
  - name: quorate
    {{- include "quorate.container" . | nindent 4 }}
    command:
      - quorate
      {{- if eq .Values.restore.api "zookeeper" }}
      - import
      - zookeeper
      - /backups/{{ .Values.restore.folder }}
      {{- else }}
      - snapshot
      - restore
      - /backups/{{ .Values.restore.folder }}/etcd.db
      {{- with int64 .Values.restore.bumpRevision }}
      - --bump-revision={{ . }}
      - --mark-compacted
      {{- end }}
      {{- end }}
      - --name={{ $pod }}
      - --data-dir=/var/lib/quorate/member
      - --consensus={{ .Values.consensus }}
      - --initial-cluster={{ $pod }}={{ include "quorate.peerUrl" (list . 0) }}
    volumeMounts:
      - {name: data, mountPath: /var/lib/quorate}
      - {name: backups, mountPath: /backups, readOnly: true}
volumes:
  - {name: data, persistentVolumeClaim: {claimName: data-{{ $pod }}}}
  - {name: backups, persistentVolumeClaim: {claimName: {{ .Values.restore.claim | quote }}, readOnly: true}}
{{- end }}

{{- /* A key space is written to the running cluster, if it is empty there. Takes the root context and the key space. */ -}}
{{- define "quorate.keySpaceRestoreJob" -}}
{{- $ := first . -}}
{{ include "quorate.pod" $ }}
containers:
  - name: quorate
    {{- include "quorate.container" $ | nindent 4 }}
    command: [quorate, range, restore, /backups/{{ $.Values.restore.folder }}/{{ last . }}.backup]
    env: {{- include "quorate.rootEnv" $ | nindent 6 }}
    volumeMounts:
      - {name: backups, mountPath: /backups, readOnly: true}
      {{- include "quorate.tlsMount" $ | indent 6 }}
volumes:
  - {name: backups, persistentVolumeClaim: {claimName: {{ $.Values.restore.claim | quote }}, readOnly: true}}
  {{- include "quorate.tlsVolume" $ | indent 2 }}
{{- end }}

{{- if and .Values.restore.folder (not .Values.restore.claim) }}
{{- fail "restore.folder needs restore.claim" }}
{{- end }}
{{- if .Values.restore.folder }}
# A rollback to this revision would repeat the restore. This hook fails, because there is no such command.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "quorate.name" . }}-no-rollback-to-restore
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-weight: "-1"
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      {{- include "quorate.pod" . | nindent 6 }}
      containers:
        - name: quorate
          {{- include "quorate.container" . | nindent 10 }}
          command: [quorate, no-rollback-to-restore]
{{- end }}
{{- if include "quorate.restoresOffline" . }}
{{- if .Release.IsUpgrade }}
{{- fail "etcd and ZooKeeper are restored only by `helm install`. To start the pods after a restore, set restore.folder to \"\"" }}
{{- end }}
{{- if and (eq .Values.restore.api "zookeeper") (not .Values.zookeeper.enabled) }}
{{- fail "restore.api=zookeeper needs zookeeper.enabled" }}
{{- end }}
{{- include "quorate.refuseOldVolumes" (list . 1 "delete it before the restore") }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ include "quorate.name" . }}-0 # the StatefulSet adopts it
  labels: {{- include "quorate.selector" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec: {{- include "quorate.dataClaim" . | nindent 2 }}
---
{{ include "quorate.job" (list . "restore" (include "quorate.offlineRestoreJob" .)) }}
{{- else if .Values.restore.folder }}
{{- range required "restore.api=tikv needs tikv.raw or tikv.txn" (include "quorate.keySpaces" .) | splitList "," }}
---
{{ include "quorate.job" (list $ (printf "restore-%s" .) (include "quorate.keySpaceRestoreJob" (list $ .))) }}
{{- end }}
{{- end }}
