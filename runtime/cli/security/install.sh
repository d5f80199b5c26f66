#!/bin/sh
# Installs the member in this directory as the systemd service "troupe", or updates it.
#   sudo sh install.sh                           with the Debian package
#   sudo sh install.sh /opt/troupe/bin/troupe    with the archive
# The script deletes no data and no key, never restarts a running member, and can be repeated.
set -eu
umask 022

here=$(dirname "$(realpath "$0")")
program=$(realpath -s "${1:-/usr/bin/troupe}")
etc=/etc/troupe
data=/var/lib/troupe

fail() {
  printf 'install.sh: %s\n' "$*" >&2
  exit 1
}

id_in() {
  sed -n 's/^ *id: *\([0-9]*\).*/\1/p' "$1"
}

is_data() {
  case $1 in "$data/*" | */lost+found | */port-conflict) return 1 ;; esac
}

[ "$(id -u)" = 0 ] || fail "only root can install a service; use sudo"
[ -x "$program" ] || fail "$program is missing; install the package, or name the archive's" \
  "program: install.sh /opt/troupe/bin/troupe"
case $program in
  /home/* | /root/* | /tmp/* | /var/tmp/* | *[!A-Za-z0-9/._+-]*)
    fail "the service cannot run $program; unpack the archive to a path such as /opt/troupe" ;;
esac
id=$(id_in "$here/troupe.yaml")

is_update=false
if grep -qs 'peer\.tcp' $etc/troupe.yaml; then
  is_update=true
  [ -e $etc/peer.secret ] || fail "$etc/troupe.yaml belongs to another ensemble; to replace" \
    "that member, stop it and move the file away"
  [ "$(id_in $etc/troupe.yaml)" = "$id" ] || fail "this host is member" \
    "$(id_in $etc/troupe.yaml), but $here is for member $id; copy this host's own directory"
elif [ -e "$here/data" ]; then
  fail "this member has run in $here, and the service would not use $here/data; stop the" \
    "member and move that directory away. The service then copies the tree from the leader"
fi
if [ -e $etc/peer.secret ] && ! cmp -s "$here/peer.secret" $etc/peer.secret; then
  fail "$etc/peer.secret is the secret of another ensemble; to replace that member, stop it and" \
    "move $etc away"
fi
# A package upgrade may have replaced a member's deployment file.
if ! $is_update && [ -e $etc/peer.secret ]; then
  for entry in "$data"/*; do
    ! is_data "$entry" || fail "this host has the ensemble's keys and data in $data, but" \
      "$etc/troupe.yaml is not a member's. If the data is the member's, restore that file;" \
      "otherwise stop the service and empty $data"
  done
fi

getent passwd troupe >/dev/null ||
  useradd --system --user-group --home-dir $data --shell /usr/sbin/nologin troupe

# Check the new files as the service's user, before anything changes.
mkdir -p $etc
new=$(mktemp -d $etc/.new.XXXXXX)
trap 'rm -rf "$new"' EXIT
trap 'exit 1' HUP INT TERM
chmod 755 "$new"
install -m 644 "$here/ca.pem" "$here/server.pem" "$new"
# A member's data needs the host's disk.key, which may have been rotated.
disk_key=$here/disk.key
if $is_update && [ -e $etc/disk.key ]; then disk_key=$etc/disk.key; fi
cmp -s "$here/disk.key" "$disk_key" || echo "Keeping $disk_key, which differs from the site's."
install -o troupe -g troupe -m 600 "$here/server-key.pem" "$here/peer.secret" "$disk_key" "$new"
sed -e "s|\${file.dir}/data\"|$data\"|" -e "s|\${file.dir}/audit|/var/log/troupe/audit|" \
  "$here/troupe.yaml" | install -g troupe -m 640 /dev/stdin "$new/troupe.yaml"
(cd / && runuser -u troupe -- "$program" check "$new/troupe.yaml" >/dev/null) ||
  fail "nothing was changed; correct the errors in $here"
sync "$new"/*

if ! $is_update; then
  # The package has started a single server. A new member needs an empty data directory, which
  # may be a mount point.
  if systemctl cat troupe >/dev/null 2>&1; then systemctl stop troupe; fi
  old=
  for entry in "$data"/*; do
    is_data "$entry" || continue
    [ -n "$old" ] || old=$(mktemp -d $data.old.XXXXXX)
    mv "$entry" "$old"
  done
  [ -z "$old" ] || echo "The data of the earlier server is now in $old."
fi

if [ "$program" != /usr/bin/troupe ]; then
  sed "s|^ExecStart=/usr/bin/troupe|ExecStart=$program|" "$here/troupe.service" \
    >/etc/systemd/system/troupe.service
  systemctl daemon-reload
fi

# The deployment file comes last, because it marks the host as a member.
is_edited=false
for name in ca.pem disk.key peer.secret server-key.pem server.pem troupe.yaml; do
  if cmp -s "$new/$name" $etc/$name; then continue; fi
  if [ -e $etc/$name ]; then
    # `mv --backup` would leave a moment without the file.
    cp -p --force --backup=numbered $etc/$name $etc/$name
    echo "Replacing $etc/$name; the old file stays as $name.~N~."
  fi
  sync -f $etc
  mv "$new/$name" $etc/$name
  [ $name != troupe.yaml ] || is_edited=true
done
sync $etc

systemctl enable --quiet troupe
if ! systemctl is-active --quiet troupe; then
  systemctl start troupe || fail "member $id did not start; see journalctl -u troupe"
  echo "Member $id is started."
elif $is_edited; then
  systemctl reload troupe
  echo "Member $id is updated, and reloads $etc/troupe.yaml."
else
  systemctl reload troupe  # An interrupted call may have replaced the file.
  echo "Member $id is updated."
fi
printf '%s has copies of its keys; delete that directory.\n' "$here"
