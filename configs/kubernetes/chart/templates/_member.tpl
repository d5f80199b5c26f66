{{/* Takes (list $ ROLE), and gives the parts that the voters' and observers' StatefulSets share. */}}
{{- define "troupe.memberSet" -}}
{{- $role := index . 1 }}
{{- $labels := include "troupe.labels" . }}
{{- with index . 0 -}}
{{- $scheme := eq (include "troupe.tlsMode" .) "required" | ternary "HTTPS" "HTTP" -}}
serviceName: {{ .Release.Name }}-peers
# No member is ready without a quorum, so the pods cannot start one after another.
podManagementPolicy: Parallel
# Without `partition`, a pod that is deleted during a rollout would return in its old version.
updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
selector:
  matchLabels: {{- $labels | nindent 4 }}
template:
  metadata:
    labels:
      {{- $labels | nindent 6 }}
      {{- include "troupe.memberLabel" . | nindent 6 }}
    annotations:
      troupe/tls: {{ include "troupe.tlsMode" . | quote }}
      # The file is part of the pod. A faulty one therefore stops a rolling update at the first pod,
      # and never reaches the members that still run.
      troupe/deployment-file: |
        {{- include "troupe.deploymentFile" . | nindent 8 }}
  spec:
    {{- include "troupe.pod" . | nindent 4 }}
    # A voter's preStop hook can wait this long for another voter's repair.
    terminationGracePeriodSeconds: {{ eq $role "voter" | ternary 86400 60 }}
    {{- if and .Values.antiAffinity (eq $role "voter") }}
    affinity: {{- include "troupe.apartFrom" (list . $role) | nindent 6 }}
    {{- end }}
    {{- include "troupe.spread" (list . $role) | nindent 4 }}
    containers:
      - name: troupe
        image: {{ include "troupe.image" . | quote }}
        {{- include "troupe.script" (list . "member.sh") | nindent 8 }}
        args: [ {{ $role }} ]
        {{- if eq $role "voter" }}
        lifecycle:
          preStop:
            exec: {{- include "troupe.script" (list . "keep-quorum.sh") | nindent 14 }}
        {{- end }}
        env:
          - name: POD
            valueFrom:
              fieldRef: { fieldPath: metadata.name }
          - { name: PEER_DOMAIN, value: {{ include "troupe.domain" . | quote }} }
          - { name: VOTERS, value: {{ include "troupe.voters" . | quote }} }
          - { name: READY_VOTERS, value: {{ .Release.Name }}-voters.{{ .Release.Namespace }}.svc }
          - { name: TROUPE_SERVER, value: "$(POD).$(PEER_DOMAIN):2190" }
          - name: TROUPE_SECRET
            valueFrom:
              secretKeyRef: { name: {{ quote .Values.secret }}, key: secret }
          - name: TROUPE_FOUNDED
            valueFrom:
              configMapKeyRef: { name: {{ .Release.Name }}-founded, key: founded, optional: true }
          {{- include "troupe.restoredEnv" . | nindent 10 }}
          {{- include "troupe.adminEnv" . | nindent 10 }}
          {{- include "troupe.tlsEnv" . | nindent 10 }}
          - { name: TMPDIR, value: /var/lib/scratch }
          - { name: KRB5RCACHEDIR, value: /var/lib/scratch }
        ports:
          - { name: zookeeper, containerPort: 2181 }
          - { name: native, containerPort: 2190 }
          - { name: http, containerPort: 2180 }
          - { name: peers, containerPort: 2888 }
        # A restart cannot restore a quorum, so only readiness depends on one.
        startupProbe:
          httpGet: { path: /health/live, port: http, scheme: {{ $scheme }} }
          periodSeconds: 2
          failureThreshold: 300
          terminationGracePeriodSeconds: 60
        livenessProbe:
          httpGet: { path: /health/live, port: http, scheme: {{ $scheme }} }
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
          terminationGracePeriodSeconds: 60
        readinessProbe:
          httpGet: { path: /health/ready, port: http, scheme: {{ $scheme }} }
          periodSeconds: 2
          timeoutSeconds: 3
          failureThreshold: 2
        resources: {{ toJson .Values.resources }}
        {{- include "troupe.containerSecurity" . | nindent 8 }}
        volumeMounts:
          - { name: config, mountPath: /etc/troupe, readOnly: true }
          - { name: secret, mountPath: /etc/troupe-secret, readOnly: true }
          - { name: data, mountPath: /var/lib/troupe }
          - { name: scratch, mountPath: /var/lib/scratch }
          {{- include "troupe.tlsMount" . | nindent 10 }}
    volumes:
      {{- include "troupe.serverVolumes" . | nindent 6 }}
      - name: secret
        secret: { secretName: {{ quote .Values.secret }}, defaultMode: 288 }   # 0440
      - { name: scratch, emptyDir: {} }
      {{- if eq $role "observer" }}
      - { name: data, emptyDir: {} }
      {{- end }}
{{- end }}
{{- end }}

{{/*
The claims' labels record the number of voters. A StatefulSet's claim template is immutable, so the
API server refuses another number even where the chart's checks cannot see the cluster.
*/}}
{{- define "troupe.claimLabels" -}}
{{ include "troupe.labels" (list . "voter") }}
troupe/voters: {{ quote .Values.voters }}
{{- end }}

{{- define "troupe.claimSpec" -}}
accessModes: [ ReadWriteOnce ]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: { storage: {{ .Values.storage.size }} }
{{- end }}
