#!/bin/sh
# A voter's preStop hook. It waits while the other voters would have no quorum without this one,
# because a rolling update, unlike an eviction, ignores the PodDisruptionBudget.
# READY_VOTERS resolves to the addresses of the voters that are ready and not being deleted.
set -u

host=$(uname -n)
host=${host%%.*}
self=$((${host##*-} + 1))

addresses() { getent ahosts "$1" | awk '$2 == "STREAM" { print $1 }'; }
uptime_s() { cut -d . -f 1 /proc/uptime; }

# Succeeds if the ensemble needs this voter. $1 is the output of `troupe member list`.
is_needed() {
  ready=$(addresses "$READY_VOTERS")
  voters=0 staying=0 continues=false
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

# One failure can be an election. After three, this voter is not part of a quorum. A wait that has
# begun lasts until 30 s after the voter was last needed, so that a DNS error does not end it.
failures=0 rounds=0 earliest_stop=0
while [ "$failures" -lt 3 ] || [ "$(uptime_s)" -lt "$earliest_stop" ]; do
  if ! members=$(timeout 8 troupe member list); then
    failures=$((failures + 1))
  elif is_needed "$members"; then
    [ $((rounds % 60)) != 0 ] ||
      echo "troupe: $host keeps running, because the other voters have no quorum without it." \
        "Repair the voter that is not ready, or delete its pod; see" \
        "docs/operate/kubernetes.md#upgrade-while-a-voter-is-down" >>/proc/1/fd/2
    failures=0 rounds=$((rounds + 1)) earliest_stop=$(($(uptime_s) + 30))
  elif [ "$(uptime_s)" -ge "$earliest_stop" ]; then
    break
  fi
  sleep 1
done
