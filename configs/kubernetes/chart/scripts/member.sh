#!/bin/sh
# usage: member.sh voter|observer
# Runs a member. The voters' ids start at 1, and the observers' ids at 101.
set -eu

case $TROUPE_AUTH in
  digest:super:?*) ;;
  *)
    echo "troupe: the key admin of the release's Secret must hold digest:super:PASSWORD" >&2
    exit 2
    ;;
esac

# Moves data from before the last restore aside, once. The first voter then takes the restored data,
# and the others copy it. Each step can be repeated after a crash.
apply_restore() (
  cd /var/lib/troupe
  if [ "$(cat restored 2>/dev/null)" != "$RESTORED" ]; then
    [ ! -d data ] || mv -vT data "data-before-$(date -u +%Y%m%dT%H%M%SZ)"
    echo "$RESTORED" >restored.new
    sync restored.new .
    mv restored.new restored
    sync .
  fi
  [ ! -d "restore-$RESTORED" ] || mv -vT "restore-$RESTORED" data
  sync .
)

if [ "$1" = voter ]; then
  [ -z "${RESTORED:-}" ] || apply_restore
  if [ "${TROUPE_FOUNDED:-}" = true ] && [ ! -e /var/lib/troupe/data/identity ]; then
    echo "troupe: $POD waits for a leader to synchronise it. If most voters have lost their" \
      "volumes, see docs/operate/kubernetes.md#restore" >&2
  fi
  exec troupe-entrypoint /etc/troupe/troupe.yaml
fi

# The voters refuse a server until it is added. Process 1 has no default action for SIGTERM.
trap 'exit 0' TERM
id=$((${POD##*-} + 101))
address=$POD.$PEER_DOMAIN:2888
until troupe --server "$VOTERS" member list | grep -q "^$id " ||
  troupe --server "$VOTERS" member add "$id" "$address" >/dev/null; do
  sleep 1
done
exec troupe-entrypoint /etc/troupe/troupe.yaml --set "node.id=$id" \
  --set "peers.members.$id=$address" --set "peers.observers=$id"
