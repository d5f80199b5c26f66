{{/* Takes the labels of a pod, and gives the affinity to its node. */}}
{{- define "troupe.besidePod" -}}
podAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    - topologyKey: kubernetes.io/hostname
      labelSelector: { matchLabels: {{ toJson . }} }
{{- end }}

{{/*
A volume can bind to the node of its first pod. This idle pod takes the place of a stopped voter
whose claim is not bound, so that each voter's volume gets a node where the voter can run. Takes a
dict with `root`, `voter`, `hasClaim`, and `takenNodes`, the nodes of the other voters' volumes.
*/}}
{{- define "troupe.placeholder" }}
{{- $voter := .voter }}
{{- $takenNodes := .takenNodes }}
{{- if not .hasClaim }}
---
# A StatefulSet without pods creates no claim. This one must stay when `restore` is cleared.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $voter }}
  labels: {{- include "troupe.claimLabels" .root | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec: {{- include "troupe.claimSpec" .root | nindent 2 }}
{{- end }}
{{- with .root }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $voter }}-placeholder
  labels: {{- include "troupe.labels" (list . "placeholder") | nindent 4 }}
spec:
  strategy: { type: Recreate }
  selector:
    matchLabels: { troupe/placeholder-of: {{ $voter }} }
  template:
    metadata:
      labels:
        {{- include "troupe.labels" (list . "placeholder") | nindent 8 }}
        troupe/placeholder-of: {{ $voter }}
    spec:
      {{- include "troupe.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 1
      {{- if .Values.antiAffinity }}
      affinity:
        {{- include "troupe.apartFrom" (list . "placeholder") | nindent 8 }}
        {{- with $takenNodes }}
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchFields:
                  {{- range . }}
                  - { key: metadata.name, operator: NotIn, values: [ {{ quote . }} ] }
                  {{- end }}
        {{- end }}
      {{- end }}
      {{- include "troupe.spread" (list . "placeholder") | nindent 6 }}
      containers:
        - name: placeholder
          image: {{ include "troupe.image" . | quote }}
          command: [ sleep, infinity ]
          resources: {{ toJson .Values.resources }}
          {{- include "troupe.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/troupe }
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: data-{{ $voter }} } }
{{- end }}
{{- end }}

{{/*
An empty single server that carries the backup from one job to the next, readable only by the
administrator. It has a name in the members' domain, for their certificate. It is not a Job, so Helm
does not wait for it, and deletes it after the other hooks. Takes a dict with `root`, `hook` and
`weight`.
*/}}
{{- define "troupe.relay" }}
{{- $relay := . }}
{{- with .root }}
{{- $members := include "troupe.deploymentFile" . | fromYaml }}
{{- $components := dict
  "log" (dict "type" "storage.wal") "tree" (dict "type" "tree.znode" "max_bytes" "0B")
  "broadcast" (dict "type" "broadcast.local") "sessions" (dict "type" "session.replicated")
  "native" (pick $members.components.native "type" "listen" "super_digest" "tls" "tls_certificate" "tls_key") }}
{{- $file := dict "troupe" 1 "node" (dict "id" 1 "data_dir" "/var/lib/troupe/data") "components" $components }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-relay
  annotations:
    helm.sh/hook: {{ $relay.hook }}
    helm.sh/hook-weight: {{ quote $relay.weight }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  serviceName: {{ .Release.Name }}-peers
  selector:
    matchLabels: {{- include "troupe.labels" (list . "relay") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "troupe.labels" (list . "relay") | nindent 8 }}
        {{- include "troupe.memberLabel" . | nindent 8 }}
      annotations:
        troupe/deployment-file: |
          {{- toYaml $file | nindent 10 }}
    spec:
      {{- include "troupe.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 1
      # Nothing opens this gate, so the clients' Service never selects the relay.
      readinessGates:
        - conditionType: troupe/serves-clients
      containers:
        - name: relay
          image: {{ include "troupe.image" . | quote }}
          command: [ troupe-entrypoint, /etc/troupe/troupe.yaml ]
          env:
            {{- include "troupe.adminEnv" . | nindent 12 }}
          ports:
            - { name: peers, containerPort: 2888 }   # Only so that the headless Service lists the pod.
          {{- include "troupe.guestResources" . | nindent 10 }}
          {{- include "troupe.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: config, mountPath: /etc/troupe, readOnly: true }
            - { name: data, mountPath: /var/lib/troupe }
            {{- include "troupe.tlsMount" . | nindent 12 }}
      volumes:
        - { name: data, emptyDir: {} }
        {{- include "troupe.serverVolumes" . | nindent 8 }}
{{- end }}
{{- end }}
