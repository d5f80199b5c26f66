# shellcheck shell=bash
# Part of ./dev: minimal Debian systems in directories, made by debootstrap.
: "${root:?}"

# Prints this system's release, such as 12.
debian_release() { sed -n 's/^VERSION_ID="\(.*\)"$/\1/p' /etc/os-release; }

# debian_suite RELEASE: prints the code name of a supported release.
debian_suite() {
  case $1 in
    12) echo bookworm ;;
    13) echo trixie ;;
    *) die "unknown Debian release $1; there are 12 and 13" ;;
  esac
}

# make_debian_root RELEASE DIRECTORY: does nothing if the directory is complete already.
make_debian_root() {
  local suite directory=$2
  suite=$(debian_suite "$1")
  [[ ! -d $directory ]] || return 0
  install_missing debootstrap debian-archive-keyring
  say "debootstrap: installing Debian $1 into $directory"
  # debootstrap has mounts in the directory while it works; they end with this namespace.
  as_root rm -rf --one-file-system "$directory.partial"
  mkdir -p "$directory.partial"
  as_root unshare --mount debootstrap --variant=minbase "$suite" "$directory.partial" \
    >"$directory.log" 2>&1 || die "debootstrap failed; see $directory.log"
  # Packages must not start their services in this root.
  printf '#!/bin/sh\nexit 101\n' | as_root install /dev/stdin "$directory.partial/usr/sbin/policy-rc.d"
  as_root mv -T "$directory.partial" "$directory"
}

# in_debian_root DIRECTORY COMMAND...: runs COMMAND as root, with the source tree at /src. The root
# has its own /src/build. All mounts are in a private namespace, and end with COMMAND.
in_debian_root() {
  # shellcheck disable=SC2016
  as_root unshare --mount bash -euc '
    system=$1 sources=$2
    shift 2
    mount --bind "$system" "$system" # Tests that make namespaces need / to be a mount point.
    mkdir -p "$system/src" "$system/build"
    for directory in proc sys dev; do mount --rbind "/$directory" "$system/$directory"; done
    mount --bind "$sources" "$system/src"
    mount --bind "$system/build" "$system/src/build"
    cp --dereference /etc/resolv.conf /etc/hosts "$system/etc/"
    exec chroot "$system" env --chdir=/src --ignore-environment HOME=/root LANG=C.UTF-8 \
      PATH=/usr/local/bin:/usr/sbin:/usr/bin "$@"' in-debian "$1" "$root" "TERM=${TERM:-dumb}" \
    "CI=${CI:-false}" "TROUPE_JOBS=${TROUPE_JOBS:-}" "TROUPE_SEEDS=${TROUPE_SEEDS:-}" "${@:2}"
}

command_in_debian() {
  (($# >= 2)) || die "usage: ./dev in-debian RELEASE COMMAND..., such as: ./dev in-debian 13 ./dev build"
  local system=$root/build/debian-$1
  make_debian_root "$1" "$system"
  [[ -L $system${toolchain_prefix:?}/bin/npm ]] || install_toolchain "$system"
  in_debian_root "$system" "PATH=$toolchain_prefix/bin:/usr/local/bin:/usr/sbin:/usr/bin" "${@:2}"
}
