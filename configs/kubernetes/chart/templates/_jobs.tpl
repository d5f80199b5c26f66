{{/*
The pod of a job. Takes a dict with `root`, `script` and `args`, and optionally:
  online    The job is an administrator's client of the ensemble.
  transfer  The job is a client of the relay, for the restore with this id.
  backups   The job mounts the backup volume, and needs memory for the whole tree.
  voter     The job mounts this voter's volume, and needs memory for the whole tree.
  affinity  The pod's affinity, as YAML.
*/}}
{{- define "troupe.jobPod" -}}
{{- $job := . }}
{{- $copies := and .backups .root.Values.backup.copyTo }}
{{- with .root -}}
metadata:
  labels: {{- include "troupe.labels" (list . "job") | nindent 4 }}
spec:
  {{- include "troupe.pod" . | nindent 2 }}
  restartPolicy: Never
  {{- with $job.affinity }}
  affinity: {{- nindent 4 . }}
  {{- end }}
  containers:
    - name: job
      image: {{ include "troupe.image" . | quote }}
      {{- include "troupe.script" (list . $job.script) | nindent 6 }}
      args: {{ toStrings $job.args | toJson }}
      env:
        - { name: RELEASE, value: {{ quote .Release.Name }} }
        - { name: TMPDIR, value: /var/lib/scratch }
        {{- with dig "components" "log" "encryption_key_file" "" .Values.config }}
        - { name: KEY_FILE, value: {{ quote . }} }
        {{- end }}
        {{- if $copies }}
        - { name: COPY_TO, value: {{ quote .Values.backup.copyTo }} }
        - { name: RCLONE_CONFIG, value: /etc/troupe-rclone/rclone.conf }
        {{- end }}
        {{- if $job.online }}
        - { name: TROUPE_SERVER, value: {{ include "troupe.voters" . | quote }} }
        {{- else if $job.transfer }}
        - { name: TROUPE_SERVER, value: "{{ .Release.Name }}-relay-0.{{ include "troupe.domain" . }}:2190" }
        - { name: TRANSFER, value: {{ quote $job.transfer }} }
        {{- include "troupe.restoredEnv" . | nindent 8 }}
        {{- end }}
        {{- if or $job.online $job.transfer }}
        {{- include "troupe.adminEnv" . | nindent 8 }}
        {{- include "troupe.tlsEnv" . | nindent 8 }}
        {{- end }}
      {{- if $job.backups }}
      resources: {{ toJson .Values.resources }}
      {{- else if $job.voter }}
      {{- include "troupe.guestResources" . | nindent 6 }}
      {{- else }}
      resources: { requests: { cpu: 50m, memory: 128Mi }, limits: { memory: 128Mi } }
      {{- end }}
      {{- include "troupe.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - { name: secret, mountPath: /etc/troupe-secret, readOnly: true }
        - { name: scratch, mountPath: /var/lib/scratch }
        {{- include "troupe.tlsMount" . | nindent 8 }}
        {{- if $job.backups }}
        - { name: backups, mountPath: /var/lib/backups }
        {{- end }}
        {{- if $copies }}
        - { name: rclone, mountPath: /etc/troupe-rclone, readOnly: true }
        {{- end }}
        {{- if $job.voter }}
        - { name: data, mountPath: /var/lib/troupe }
        {{- end }}
  volumes:
    - name: secret
      secret: { secretName: {{ quote .Values.secret }}, defaultMode: 288 }   # 0440
    - { name: scratch, emptyDir: {} }
    {{- include "troupe.caVolume" . | nindent 4 }}
    {{- if $job.backups }}
    - { name: backups, persistentVolumeClaim: { claimName: {{ quote .Values.backup.claim }} } }
    {{- end }}
    {{- if $copies }}
    # A missing Secret must prevent only the copy, and not the backup or a restore from the claim.
    - name: rclone
      secret: { secretName: {{ quote .Values.backup.rcloneSecret }}, defaultMode: 288, optional: true }
    {{- end }}
    {{- with $job.voter }}
    - { name: data, persistentVolumeClaim: { claimName: data-{{ . }} } }
    {{- end }}
{{- end }}
{{- end }}

{{/*
A job that Helm runs and waits for. Takes the dict of troupe.jobPod with `name`, `hook` and `weight`.
A failed job stays for its log, and with `keep` a successful one does too.
*/}}
{{- define "troupe.hookJob" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .root.Release.Name }}-{{ .name }}
  annotations:
    helm.sh/hook: {{ .hook }}
    helm.sh/hook-weight: {{ quote .weight }}
    helm.sh/hook-delete-policy: before-hook-creation{{ if not .keep }},hook-succeeded{{ end }}
spec:
  backoffLimit: {{ .retries | default 0 }}
  # A job that Helm has stopped waiting for must not act much later.
  activeDeadlineSeconds: 1800
  {{- if .voter }}
  # Even a failed pod keeps its claim from being deleted, and so the voter from being replaced.
  ttlSecondsAfterFinished: 3600
  {{- end }}
  template: {{- include "troupe.jobPod" . | nindent 4 }}
{{- end }}
