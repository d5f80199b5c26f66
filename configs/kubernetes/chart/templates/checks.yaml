{{/* Refuses values that would lose data, or split or stall the ensemble. Renders nothing. */}}
{{- $name := .Release.Name }}
{{- $namespace := .Release.Namespace }}
{{- $manual := "docs/operate/kubernetes.md" }}

{{- if not (regexMatch "^[a-z][-a-z0-9]{0,39}$" $name) }}
  {{- fail "the release's name must begin with a letter, and have at most 40 letters, digits and hyphens" }}
{{- end }}
{{- if not .Values.secret }}
  {{- fail (printf "set the value secret to the name of a Secret with the keys secret and admin; see %s" $manual) }}
{{- end }}
{{- if and .Values.restore (not .Values.backup.claim) }}
  {{- fail "restore needs backup.claim, the name of the PersistentVolumeClaim with the backups" }}
{{- end }}
{{- with .Values.backup.copyTo }}
  {{/* The schema's error would repeat the value, which may hold a password. */}}
  {{- if or (not (regexMatch "^[\\w.+@][-\\w.+@ ]*:[^[:cntrl:]]*$" .)) (regexMatch "^[^:]*://" .) }}
    {{- fail "backup.copyTo must be REMOTE:PATH, such as s3:bucket/troupe, and no URL or connection string" }}
  {{- end }}
  {{- if not (and $.Values.backup.claim $.Values.backup.rcloneSecret) }}
    {{- fail (printf "backup.copyTo needs backup.claim, and backup.rcloneSecret, the name of a Secret with the key rclone.conf; see %s#back-up" $manual) }}
  {{- end }}
{{- end }}
{{/* With --reuse-values it would stay set, and a later restore would repeat finished runs. */}}
{{- if and .Values.runMissed (not .Values.restore) }}
  {{- fail "runMissed applies to one restore; clear both with --set restore=,runMissed=false" }}
{{- end }}

{{- $owned := dict
  "peers" (list "type" "members" "observers" "weights" "groups" "listen" "secret" "secret_file" "tls")
  "broadcast" (list "type" "reconfig" "leave_ensemble") "election" (list "type") "log" (list "type")
  "clients" (list "listen" "tls") "native" (list "listen" "tls" "super_digest") "http" (list "listen" "tls") }}
{{- range $component, $options := $owned }}
  {{- range $options }}
    {{- if hasKey (dig "components" $component dict $.Values.config) . }}
      {{- fail (printf "the chart sets %s.%s itself; remove it from config, and see values.yaml" $component .) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if hasKey .Values.config "node" }}
  {{- fail "the chart sets each member's id and data directory itself; remove node from config" }}
{{- end }}

{{/* The remaining checks read the cluster, so `helm template` skips them. */}}
{{- $hasClaims := false }}
{{- range $ordinal := until 5 }}
  {{- with lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-%d" $name $ordinal) }}
    {{- $hasClaims = true }}
    {{- $voters := dig "metadata" "labels" "troupe/voters" "3" . }}
    {{- if ne $voters (toString $.Values.voters) }}
      {{- fail (printf "voters must stay %s, because the claim %s belongs to an ensemble of that size. To change it, stop the clients, save a backup, and install a release with another name and restore=FILE; see %s#restore" $voters .metadata.name $manual) }}
    {{- end }}
    {{- if and $.Values.restore .metadata.deletionTimestamp }}
      {{- fail (printf "the claim %s is being deleted; delete the pod that uses it, and try again" .metadata.name) }}
    {{- end }}
  {{- end }}
  {{- with lookup "v1" "Pod" $namespace (printf "%s-%d" $name $ordinal) }}
    {{- $modes := list (dig "metadata" "annotations" "troupe/tls" "off" .) (include "troupe.tlsMode" $) }}
    {{- if and (has "off" $modes) (has "required" $modes) (not $.Values.restore) }}
      {{- fail (printf "TLS is %s in the pod %s, which could not reach members where it is %s. First upgrade with tls.secret and tls.mode=optional, and wait for: kubectl rollout status statefulset/%s" (first $modes) .metadata.name (last $modes) $name) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if and (not $hasClaims) (not .Values.restore) (lookup "v1" "ConfigMap" $namespace (print $name "-founded")) }}
  {{- fail (printf "the ensemble %s has had data, but its volumes are gone. Restore it with restore=latest; see %s#restore. Only to begin with an empty tree, run: kubectl delete configmap %s-founded" $name $manual $name) }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" $namespace $name }}
  {{- $storage := dig "metadata" "annotations" "troupe/storage" "" . }}
  {{- if and $storage (ne $storage (toJson $.Values.storage)) }}
    {{- fail (printf "storage must stay %s while the StatefulSet exists. Run `kubectl delete statefulset %s --cascade=orphan`, which keeps the pods, and upgrade again. The new values apply to new claims, so then expand each claim, or replace one voter at a time; see %s#replace-a-voter" $storage $name $manual) }}
  {{- end }}
{{- end }}
