#!/bin/sh
# usage: backups.sh save KEEP | verify SOURCE | send SOURCE | keep-salvaged (on the backup volume)
#        backups.sh verify-voter | salvage | restore [--run-missed] (on a voter's volume)
#        backups.sh await-stop DOMAIN POD...
# The jobs that save and restore; see templates/restore.yaml. None changes a voter's data directory.
# SOURCE is `latest` or a file's name. KEY_FILE is the members' encryption_key_file, if any.
# COPY_TO is the rclone directory that has copies of the backups, if any.
set -eu

backups=/var/lib/backups
data=/var/lib/troupe/data
now=$(date -u +%Y%m%dT%H%M%SZ)

fail() {
  echo "troupe: $*" >&2
  exit 1
}

# Prints the names of this release's backups, the oldest first.
own_backups() {
  find "$backups" -maxdepth 1 -name "$RELEASE-????????T??????Z.backup" -printf '%f\n' | sort
}

# rclone's messages can hold credentials. It cannot save an SFTP server's shell in the read-only Secret.
quiet_rclone() {
  RCLONE_SFTP_SHELL_TYPE=none RCLONE_SFTP_DISABLE_HASHCHECK=true \
    rclone --ask-password=false "$@" 2>/dev/null ||
    fail "rclone $1 failed for $COPY_TO; check the remote, and the Secret of backup.rcloneSecret"
}

# Downloads the copy NAME, or the newest if NAME is empty, unless the volume has it. Prints its name.
fetch() {
  copies=$(quiet_rclone lsf --files-only --include 'troupe-*.backup' -- "$COPY_TO") || exit
  copy=${1:-$(echo "$copies" | sort | tail -n 1)}
  if [ -z "$copy" ] || ! echo "$copies" | grep -qxF -e "$copy"; then return; fi
  if [ ! -f "$backups/$copy" ]; then
    case $COPY_TO in *: | */) path=$COPY_TO$copy ;; *) path=$COPY_TO/$copy ;; esac
    quiet_rclone copyto -- "$path" "$backups/fetched.draft"
    sync "$backups/fetched.draft"
    mv "$backups/fetched.draft" "$backups/$copy"
  fi
  echo "$copy"
}

# Prints the path of SOURCE. The remote is asked only for what the volume lacks.
source_file() {
  name=$1
  [ "$name" != latest ] || name=$(own_backups | tail -n 1)
  [ -f "$backups/$name" ] || [ -z "${COPY_TO:-}" ] || name=$(fetch "$name") || exit
  [ -f "$backups/$name" ] || fail "there is no backup $1; set the value restore to one of:" \
    "$(find "$backups" -maxdepth 1 -name '*.backup' -printf '\n%f' | sort)"
  echo "$backups/$name"
}

backup() { troupe backup "$@" ${KEY_FILE:+--key-file "$KEY_FILE"}; }

# `troupe backup save` keeps a file that it replaces if that is of another ensemble or newer. Saving
# over a copy of the last backup so detects a new history, which must not displace the old one.
save() {
  last=$(own_backups | tail -n 1)
  draft=$backups/$RELEASE-$now.draft
  trap 'rm -f "$draft"*' EXIT
  [ -z "$last" ] || cp "$backups/$last" "$draft"
  troupe backup save "$draft"
  backup verify "$draft"
  if [ -n "$(find "$backups" -maxdepth 1 -path "$draft.replaced-*")" ]; then
    mv -v "$backups/$last" "$backups/${last%.backup}-kept.backup"
  fi
  mv -v "$draft" "$backups/$RELEASE-$now.backup"
  sync "$backups"
}

# `backup rotate` knows only its own file names, so it gets a link to the new backup.
copy() {
  mkdir -p "$TMPDIR/copy"
  ln -sf "$backups/$RELEASE-$now.backup" "$TMPDIR/copy/troupe-$now.backup"
  troupe backup rotate "$TMPDIR/copy" --keep "$1" --copy-only --copy-to "$COPY_TO" \
    --copy-timeout 12m
}

await_relay() {
  until troupe status >/dev/null; do
    echo "troupe: waiting for the pod $RELEASE-relay-0; check its log and the network policies" >&2
    sleep 1
  done
}

# Stores a file in the relay, as chunks below /$TRANSFER that only the administrator can read. Each
# chunk begins with three bytes 0xff, //// in Base64, so that an export never takes it for text.
upload() {
  await_relay
  acl='"acl":[{"scheme":"auth","id":"","permissions":"cdrwa"}]'
  {
    echo "{\"path\":\"/$TRANSFER\",$acl}"
    base64 -w 262144 "$1" | nl -n rz -w 9 -s "\",$acl,\"data_base64\":\"////" |
      sed "s|^|{\"path\":\"/$TRANSFER/|; s|\$|\"}|"
  } | troupe tree-import - 2>"$TMPDIR/errors" || fail "cannot upload $1: $(cat "$TMPDIR/errors")"
}

# A failure here leaves an incomplete file, which the backup's own checks then refuse.
download() {
  await_relay
  troupe tree-export "/$TRANSFER" | grep -F '"data_base64":"////' | cut -d '"' -f 8 | cut -c 5- |
    base64 -d >"$1"
}

# A restore into a new directory cannot see the one before, which may be only minutes old.
choose_epoch() {
  record=$backups/restored-epoch
  previous=0
  [ ! -e "$record" ] || previous=$(cat "$record")
  report=$(backup restore "$1" --data-dir "$TMPDIR/trial" --min-epoch $((previous + 10000)))
  echo "$report" | awk '$1 == "epoch" { print $2 }' >"$record.new"
  sync "$record.new"
  mv "$record.new" "$record"
  sync "$backups"
  troupe set "/$TRANSFER" "$(cat "$record")"
}

verify_voter() {
  [ -e "$data/ensemble" ] || fail "this voter has no data; set the value restore to another source"
}

# Turns the voter's data into a backup, which can travel to the first voter's volume.
salvage() {
  verify_voter
  # A terminating server may still hold the directory's lock.
  flock --timeout 120 "$data" true ||
    fail "the voter's data is in use; make sure that its pod is gone, and repeat the upgrade"
  backup save "$1" --from-data-dir "$data"
}

# The survivor may lack writes that the last backup has, so that backup is kept for good.
keep_salvaged() {
  last=$(own_backups | tail -n 1)
  draft=$backups/$RELEASE-$now.draft
  trap 'rm -f "$draft"' EXIT
  download "$draft"
  choose_epoch "$draft"
  sync "$draft"
  [ -z "$last" ] || mv -v "$backups/$last" "$backups/${last%.backup}-kept.backup"
  mv -v "$draft" "$backups/$RELEASE-$now.backup"
  sync "$backups"
}

# Prepares the directory that member.sh takes once this restore is committed. The directories of
# restores that were never committed go.
restore() {
  find /var/lib/troupe -maxdepth 1 -name 'restore-*' ! -name "restore-${RESTORED:-}" \
    -exec rm -r {} +
  download "$TMPDIR/backup"
  epoch=$(troupe get "/$TRANSFER")
  prepared=/var/lib/troupe/restore-$TRANSFER
  backup restore "$TMPDIR/backup" --data-dir "$prepared" --id 1 --min-epoch "$epoch" "$@" || {
    rm -rf "$prepared" # It may have filled the volume of a running voter.
    fail "cannot restore on the volume of $RELEASE-0; its data is unchanged"
  }
  sync /var/lib/troupe
}

# A pod has a DNS name until it is gone. The second lookup tells that from a DNS error.
await_stop() {
  domain=$1
  shift
  for pod; do
    while getent ahosts "$pod.$domain" >/dev/null ||
      ! getent ahosts kubernetes.default.svc >/dev/null; do
      echo "troupe: waiting for the pod $pod to stop. If its node is lost, delete the node" >&2
      sleep 2
    done
  done
}

case $1 in
  save)
    save
    own_backups | head -n "-$2" | while read -r name; do rm -v "$backups/$name"; done
    [ -z "${COPY_TO:-}" ] || copy "$2" || { sleep 30 && copy "$2"; } || exit 6
    ;;
  verify)
    file=$(source_file "$2")
    backup verify "$file"
    ;;
  send)
    file=$(source_file "$2")
    upload "$file"
    choose_epoch "$file"
    ;;
  verify-voter) verify_voter ;;
  salvage)
    salvage "$TMPDIR/backup"
    upload "$TMPDIR/backup"
    ;;
  keep-salvaged) keep_salvaged ;;
  restore) shift && restore "$@" ;;
  await-stop) shift && await_stop "$@" ;;
  *) fail "there is no job $1" ;;
esac
