{{/*
While `restore` is set, no member runs. Helm runs these hooks in turn, and stops at a failure:
1. `verify` checks the source.
2. `send` uploads the backup to the relay. For a surviving voter, `salvage` makes one first.
3. `restore` turns it into a data directory on the first voter's volume, beside the old one.
4. `stop` waits until the old members are gone.
5. The ConfigMap NAME-restored commits the restore. Each voter applies it when its pod next starts.
No pod mounts two claims, because the volumes can be in different zones or on different nodes.
*/}}
{{- if .Values.restore }}
{{- $name := .Release.Name }}
{{- $namespace := .Release.Namespace }}
{{- $id := printf "%s-%s" (dateInZone "20060102T150405Z" now "UTC") (randAlphaNum 4) }}
{{- $before := "pre-install,pre-upgrade" }}
{{- $after := "post-install,post-upgrade" }}

{{- $pods := dict }}
{{- $claims := dict }}
{{- $unbound := list }}
{{- $takenNodes := list }}
{{- range $ordinal := until (int .Values.voters) }}
  {{- $voter := printf "%s-%d" $name $ordinal }}
  {{- $claim := lookup "v1" "PersistentVolumeClaim" $namespace (print "data-" $voter) }}
  {{- $_ := set $claims $voter $claim }}
  {{- $_ := set $pods $voter (lookup "v1" "Pod" $namespace $voter) }}
  {{- if not (dig "spec" "volumeName" "" $claim) }}
    {{- $unbound = append $unbound $voter }}
  {{- else }}
    {{- $takenNodes = append $takenNodes (dig "metadata" "annotations" "volume.kubernetes.io/selected-node" "" $claim) }}
  {{- end }}
{{- end }}

{{- $first := print $name "-0" }}
{{- $survivor := hasKey $claims .Values.restore | ternary .Values.restore "" }}
{{- if and (has $survivor $unbound) (lookup "v1" "PersistentVolumeClaim" $namespace .Values.backup.claim) }}
  {{- fail (printf "the voter %s has no volume; set the value restore to another source" $survivor) }}
{{- end }}

{{/* Steps 2 and 3 run beside the old members, so that a failure stops none. A survivor stops first. */}}
{{- $early := and (not $survivor) (get $pods $first) (get $claims $first) (lookup "v1" "Service" $namespace (print $name "-peers")) }}
{{- $hook := empty $early | ternary $after $before }}
{{- if $early }}
  {{- $unbound = without $unbound $first }}
{{- end }}

{{/* A ReadWriteOnce volume attaches to one node, so a job joins the pod that has mounted it. */}}
{{- $affinities := dict }}
{{- range $unbound }}
  {{- $_ := set $affinities . (include "troupe.besidePod" (dict "troupe/placeholder-of" .)) }}
  {{- include "troupe.placeholder" (dict "root" $ "voter" . "takenNodes" (compact $takenNodes)
    "hasClaim" (get $claims .)) }}
{{- end }}
{{- if and $early (dig $first "spec" "nodeName" "" $pods) }}
  {{- $_ := set $affinities $first (include "troupe.besidePod" (dict "statefulset.kubernetes.io/pod-name" $first)) }}
{{- else if and $early .Values.antiAffinity }}
  {{- $_ := set $affinities $first (include "troupe.apartFrom" (list . "voter")) }}
{{- end }}

{{- $job := dict "root" . "script" "backups.sh" "hook" $hook "transfer" $id }}
{{- if not $survivor }}
  {{- include "troupe.hookJob" (dict "root" . "script" "backups.sh" "name" "verify" "hook" $before
    "weight" 1 "keep" true "backups" true "args" (list "verify" .Values.restore)) }}
  {{- include "troupe.hookJob" (merge (dict "name" "send" "weight" 5 "backups" true
    "args" (list "send" .Values.restore)) $job) }}
{{- else }}
  {{- if dig $survivor "spec" "nodeName" "" $pods }}
    {{- include "troupe.hookJob" (dict "root" . "script" "backups.sh" "name" "verify" "hook" $before
      "weight" 1 "voter" $survivor "args" (list "verify-voter")
      "affinity" (include "troupe.besidePod" (dict "statefulset.kubernetes.io/pod-name" $survivor))) }}
  {{- end }}
  {{- include "troupe.hookJob" (merge (dict "name" "salvage" "weight" 4 "voter" $survivor
    "affinity" (get $affinities $survivor)
    "args" (list "salvage")) $job) }}
  {{- include "troupe.hookJob" (merge (dict "name" "send" "weight" 5 "backups" true
    "args" (list "keep-salvaged")) $job) }}
{{- end }}
{{- include "troupe.relay" (dict "root" . "hook" $hook "weight" 3) }}
{{- include "troupe.hookJob" (merge (dict "name" "restore" "weight" 6 "voter" $first
  "affinity" (get $affinities $first)
  "args" (empty .Values.runMissed | ternary (list "restore") (list "restore" "--run-missed"))) $job) }}

{{- $members := keys $claims | sortAlpha }}
{{- range until (int .Values.observers) }}
  {{- $members = append $members (printf "%s-observer-%d" $name .) }}
{{- end }}
{{- include "troupe.hookJob" (dict "root" . "script" "backups.sh" "name" "stop" "hook" $after
  "weight" 2 "args" (concat (list "await-stop" (include "troupe.domain" .)) $members)) }}
---
# As a hook, it outlives the value `restore`, and a rollback does not change it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-restored
  annotations:
    helm.sh/hook: {{ $after }}
    helm.sh/hook-weight: "7"
data:
  id: {{ quote $id }}
{{- end }}
