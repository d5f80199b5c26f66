#!/bin/sh
# A voter's preStop hook. It waits while the other voters would have no quorum without this one,
# because a rolling update, unlike an eviction, ignores the PodDisruptionBudget.
# READY_VOTERS resolves to the addresses of the voters that are ready and not being deleted.
set -u

host=$(uname -n)
host=${host%%.*}
self=$((${host##*-} + 1))

addresses() { getent ahosts "$1" | awk '$2 == "STREAM" { print $1 }'; }
# getent cannot tell a missing pod from a DNS error, but this name exists in every cluster.
dns_works() { [ -n "$(addresses kubernetes.default.svc)" ]; }
uptime_s() { cut -d . -f 1 /proc/uptime; }

# Succeeds if the ensemble needs this voter. $1 is the output of `troupe member list`.
# Sets `continues` if another voter's pod is meant to keep running.
is_needed() {
  ready=$(addresses "$READY_VOTERS")
  voters=0 staying=0
  for row in $(echo "$1" | awk 'NR > 1 && $2 != "observer" { print $1 "," $3 "," $5 }'); do
    id=${row%%,*} name=${row##*,} state=${row#*,}
    state=${state%,*} voters=$((voters + 1))
    if [ "$id" = "$self" ]; then
      [ "$state" = synced ] || return 1
      continue
    fi
    address=$(addresses "${name%:*}")
    if [ -z "$address" ]; then
      continue
    elif [ "$state" != synced ]; then
      continues=true
    elif echo "$ready" | grep -qxF "$address"; then
      continues=true staying=$((staying + 1))
    elif [ "$id" -gt "$self" ]; then
      staying=$((staying + 1)) # Of two voters that are being deleted, the lower id stops first.
    fi
  done
  # If all pods are being deleted or gone, the whole ensemble is meant to stop.
  $continues && [ "$staying" -le $((voters / 2)) ]
}

# Prints the reason $1 once a minute. A wait lasts until 30 s after its last reason.
keep_running() {
  [ $((rounds % 60)) != 0 ] ||
    echo "troupe: $host keeps running, because $1; see" \
      "docs/operate/kubernetes.md#upgrade-while-a-voter-is-down" >>/proc/1/fd/2
  doubts=0 rounds=$((rounds + 1)) earliest_stop=$(($(uptime_s) + 30))
}

# A failed command can be an election, and a missing pod can be one lost DNS response, so each of
# these must repeat.
doubts=0 rounds=0 earliest_stop=0
repair="Repair the voter that is not ready, or delete its pod"
while [ "$doubts" -lt 3 ] || [ "$(uptime_s)" -lt "$earliest_stop" ]; do
  continues=false
  if members=$(timeout 8 troupe member list) && is_needed "$members"; then
    keep_running "the other voters have no quorum without it. $repair"
  elif ! dns_works; then
    keep_running "DNS does not resolve kubernetes.default.svc. Repair the cluster's DNS"
  elif ! $continues; then
    doubts=$((doubts + 1))
  elif [ "$(uptime_s)" -ge "$earliest_stop" ]; then
    break
  fi
  sleep 1
done
