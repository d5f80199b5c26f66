#!/bin/sh
# usage: entrypoint.sh DEPLOYMENT_FILE [OPTION...]
# Runs a member of a StatefulSet. The host name NAME-0 gives the id 1, NAME-1 the id 2, and so on.
set -eu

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
