# Gives each member a DNS name.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{- include "troupe.labels" (list . "peers") | nindent 4 }}
spec:
  clusterIP: None
  # A member becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: {{- include "troupe.memberLabel" . | nindent 4 }}
  ports:
    - { name: peers, port: 2888, targetPort: peers }
    - { name: http, port: 2180, targetPort: http }
---
# Lists the voters that are ready and not being deleted, for their preStop hook.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-voters
  labels: {{- include "troupe.labels" (list . "voter") | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- include "troupe.labels" (list . "voter") | nindent 4 }}
  ports:
    - { name: peers, port: 2888, targetPort: peers }
---
# Sends clients to the members that serve.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "troupe.labels" (list . "clients") | nindent 4 }}
spec:
  selector: {{- include "troupe.memberLabel" . | nindent 4 }}
  ports:
    - { name: zookeeper, port: 2181, targetPort: zookeeper }
    - { name: native, port: 2190, targetPort: native }
    - { name: http, port: 2180, targetPort: http }
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson .Values.serviceMonitor.labels }}
spec:
  # The headless Service also lists the members that are not ready.
  selector:
    matchLabels: {{- include "troupe.labels" (list . "peers") | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      # The alert rules need one job for each ensemble, with "troupe" in its name.
      relabelings:
        - { targetLabel: job, replacement: troupe/{{ .Release.Namespace }}/{{ .Release.Name }} }
      {{- if eq (include "troupe.tlsMode" .) "required" }}
      scheme: https
      tlsConfig:
        serverName: {{ .Release.Name }}-0.{{ include "troupe.domain" . }}
        ca:
          secret: { name: {{ quote .Values.tls.secret }}, key: ca.crt }
      {{- end }}
{{- end }}
