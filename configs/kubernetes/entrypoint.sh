#!/bin/sh
# usage: entrypoint.sh DEPLOYMENT_FILE [OPTION...]
# Runs a member of a StatefulSet. The host name NAME-0 gives the id 1, NAME-1 the id 2, and so on.
# If TROUPE_AUTH is the super user's login, the deployment file can use ${TROUPE_SUPER_DIGEST}.
# If the pod has an IPv6 address, ${TROUPE_LISTEN_HOST} is [::], which also accepts IPv4.
set -eu

case ${TROUPE_AUTH:-} in
  digest:super:?*)
    hash=$(printf %s "${TROUPE_AUTH#digest:}" | sha1sum | cut -c 1-40 | tr a-f A-F)
    TROUPE_SUPER_DIGEST=super:$(printf %s "$hash" | basenc --base16 --decode | base64)
    export TROUPE_SUPER_DIGEST
    ;;
esac

# The fourth column is the scope, and 00 excludes loopback and link-local addresses.
if grep -qsE '^(\w+ +){3}00 ' /proc/net/if_inet6; then
  export TROUPE_LISTEN_HOST="${TROUPE_LISTEN_HOST:-[::]}"
fi

host=$(uname -n)
host=${host%%.*}
ordinal=${host##*-}

if [ "$ordinal" != "$host" ]; then
  case $ordinal in
    [0-9] | [1-9][0-9] | 1[0-9][0-9] | 2[0-4][0-9] | 25[0-3])
      # With exec, the server receives the container's SIGTERM and hands over its leadership.
      exec troupe run --set "node.id=$((ordinal + 1))" "$@"
      ;;
  esac
fi
echo "troupe: the host name $host does not end in an ordinal from 0 to 253, as troupe-0 does;" \
  "run the image in a StatefulSet, or set the host name" >&2
exit 2
