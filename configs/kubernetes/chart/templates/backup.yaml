{{- if .Values.backup.claim }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
  labels: {{- include "troupe.labels" (list . "job") | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  suspend: {{ not (empty .Values.restore) }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      {{- if .Values.backup.copyTo }}
      # The script repeats a failed copy. A new pod would save again, and displace an older backup.
      podFailurePolicy:
        rules:
          - { action: FailJob, onExitCodes: { operator: In, values: [ 6 ] } }
      {{- end }}
      # A job that hangs would block all later ones.
      activeDeadlineSeconds: 1800
      template:
        {{- include "troupe.jobPod" (dict "root" . "online" true "backups" true
          "script" "backups.sh" "args" (list "save" .Values.backup.keep)) | nindent 8 }}
{{- end }}
