{{- if and .Values.backup.schedule (not .Values.restore.folder) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "quorate.name" . }}-backup
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        metadata:
          labels: {{- include "quorate.labels" . | nindent 12 }}
        spec:
          restartPolicy: Never
          {{- include "quorate.pod" . | nindent 10 }}
          containers:
            - name: quorate
              {{- include "quorate.container" . | nindent 14 }}
              command:
                - quorate
                - backup
                - /backups
                - --keep={{ .Values.backup.keep }}
                {{- with include "quorate.keySpaces" . }}
                - --key-spaces={{ . }}
                {{- end }}
                {{- if .Values.zookeeper.enabled }}
                - --zookeeper-admin={{ include "quorate.clientHost" . }}:8080
                {{- end }}
              env:
                {{- include "quorate.rootEnv" . | nindent 16 }}
                {{- with .Values.backup.zookeeperLoginSecret }}
                - {name: QUORATE_ZOOKEEPER_LOGIN, valueFrom: {secretKeyRef: {name: {{ . | quote }}, key: login}}}
                {{- end }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- include "quorate.tlsMount" . | indent 16 }}
          volumes:
            - {name: backups, persistentVolumeClaim: {claimName: {{ required "backup.schedule needs backup.claim" .Values.backup.claim | quote }}}}
            {{- include "quorate.tlsVolume" . | indent 12 }}
{{- end }}
