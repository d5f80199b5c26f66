{{/* The members' DNS names are POD.DOMAIN. A wildcard certificate needs a domain with a dot. */}}
{{- define "troupe.domain" -}}
{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The voters' native ports, separated by commas. */}}
{{- define "troupe.voters" -}}
{{- range $ordinal := until (int .Values.voters) -}}
{{ if $ordinal }},{{ end }}{{ $.Release.Name }}-{{ $ordinal }}.{{ include "troupe.domain" $ }}:2190
{{- end }}
{{- end }}

{{- define "troupe.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* off, optional or required */}}
{{- define "troupe.tlsMode" -}}
{{ if .Values.tls.secret }}{{ .Values.tls.mode }}{{ else }}off{{ end }}
{{- end }}

{{/*
Takes (list $ ROLE). No pod is named plain "troupe", because the Services of statefulset.yaml would
select it and send their clients to two ensembles.
*/}}
{{- define "troupe.labels" -}}
app.kubernetes.io/name: troupe-{{ index . 1 }}
app.kubernetes.io/instance: {{ (index . 0).Release.Name | quote }}
{{- end }}

{{/* Selects the voters and the observers. */}}
{{- define "troupe.memberLabel" -}}
troupe/member-of: {{ .Release.Name | quote }}
{{- end }}

{{/* Settings of every pod. They satisfy the pod security level "restricted". */}}
{{- define "troupe.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* Takes (list $ ROLE), and gives the affinity to nodes that have no pod of that role. */}}
{{- define "troupe.apartFrom" -}}
podAntiAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    - topologyKey: kubernetes.io/hostname
      labelSelector:
        matchLabels: {{- include "troupe.labels" . | nindent 10 }}
{{- end }}

{{/* Takes (list $ ROLE), and spreads the pods of that role over the zones. */}}
{{- define "troupe.spread" -}}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- include "troupe.labels" . | nindent 8 }}
{{- end }}

{{/* The members' limits with small requests, so that the pod fits on a node beside a member. */}}
{{- define "troupe.guestResources" -}}
resources:
  requests: { cpu: 50m, memory: 64Mi }
  limits: {{ .Values.resources.limits | default dict | toJson }}
{{- end }}

{{- define "troupe.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ ALL ] }
{{- end }}

{{/* Takes (list $ NAME). Scripts are inline, because a hook can run before any ConfigMap exists. */}}
{{- define "troupe.script" -}}
command:
  - sh
  - -c
  - |
    {{- (index . 0).Files.Get (printf "scripts/%s" (index . 1)) | trim | nindent 4 }}
  - {{ index . 1 }}
{{- end }}

{{- define "troupe.adminEnv" -}}
- name: TROUPE_AUTH
  valueFrom:
    secretKeyRef: { name: {{ quote .Values.secret }}, key: admin }
{{- end }}

{{/* The id of the last restore that has succeeded, if any. */}}
{{- define "troupe.restoredEnv" -}}
- name: RESTORED
  valueFrom:
    configMapKeyRef: { name: {{ .Release.Name }}-restored, key: id, optional: true }
{{- end }}

{{/* A client sends a token to another host in plain text only if TROUPE_TLS is false. */}}
{{- define "troupe.tlsEnv" -}}
{{- if .Values.tls.secret -}}
- { name: TROUPE_TLS_CA, value: /etc/troupe-tls/ca.crt }
{{- else -}}
- { name: TROUPE_TLS, value: "false" }
{{- end }}
{{- end }}

{{- define "troupe.tlsMount" -}}
{{- if .Values.tls.secret -}}
- { name: tls, mountPath: /etc/troupe-tls, readOnly: true }
{{- end }}
{{- end }}

{{/* The TLS volume of a client, which must not see the members' key. */}}
{{- define "troupe.caVolume" -}}
{{- with .Values.tls.secret -}}
- name: tls
  secret:
    secretName: {{ quote . }}
    items: [ { key: ca.crt, path: ca.crt } ]
{{- end }}
{{- end }}

{{/* A server's deployment file, from its pod's annotation, and its TLS files. */}}
{{- define "troupe.serverVolumes" -}}
- name: config
  downwardAPI:
    items:
      - path: troupe.yaml
        fieldRef: { fieldPath: "metadata.annotations['troupe/deployment-file']" }
{{- with .Values.tls.secret }}
- name: tls
  secret: { secretName: {{ quote . }}, defaultMode: 288 }   # 0440
{{- end }}
{{- end }}

{{/* The members' deployment file. It lists no observer, so that scaling restarts no member. */}}
{{- define "troupe.deploymentFile" -}}
{{- $file := .Files.Get "troupe.yaml" | fromYaml }}
{{- $parts := $file.components }}
{{- $members := dict }}
{{- range $ordinal := until (int .Values.voters) }}
  {{- $address := printf "%s-%d.%s:2888" $.Release.Name $ordinal (include "troupe.domain" $) }}
  {{- $_ := set $members (add1 $ordinal | toString) $address }}
{{- end }}
{{- $_ := set $parts.peers "members" $members }}
{{- $_ := set $parts.http "api" .Values.console.enabled }}
{{- $hosts := list }}
{{- range $name := list .Release.Name (print .Release.Name "-peers") (printf "${POD}.%s-peers" .Release.Name) }}
  {{- $long := printf "%s.%s" $name $.Release.Namespace }}
  {{- $hosts = concat $hosts (list $name $long (print $long ".svc") (print $long ".svc.cluster.local")) }}
{{- end }}
{{- $_ := set $parts.http "allowed_hosts" (concat $hosts .Values.console.hosts) }}
{{- if .Values.tls.secret }}
  {{- range $name := list "peers" "clients" "native" "http" }}
    {{- $part := get $parts $name }}
    {{- $_ := set $part "tls" $.Values.tls.mode }}
    {{- $_ := set $part "tls_certificate" "/etc/troupe-tls/tls.crt" }}
    {{- $_ := set $part "tls_key" "/etc/troupe-tls/tls.key" }}
    {{- $_ := set $part "tls_ca" "/etc/troupe-tls/ca.crt" }}
    {{- $_ := set $part "tls_client_certificates" (eq $name "peers" | ternary "required" "optional") }}
  {{- end }}
{{- end }}
{{- $file = mergeOverwrite $file (deepCopy .Values.config) }}
{{- $admins := $file.components.http.admins | default list }}
{{- $_ := set $file.components.http "admins" (append $admins "digest:${TROUPE_SUPER_DIGEST}") }}
{{- toYaml $file }}
{{- end }}
