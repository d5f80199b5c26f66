#!/usr/bin/env bash
# usage: archive_tree.sh BUILD DIRECTORY ARCHITECTURE SYSROOT CXX_PREFIX
# Creates DIRECTORY with the content of the relocatable archive: the server package's files below
# /usr, the libraries that they need, the licences of those libraries, and checksums.
# SYSROOT is empty except in a cross build. CXX_PREFIX has conda-forge's libstdc++, which
# replaces the compiler's, or is empty.
set -euo pipefail
shopt -s inherit_errexit
umask 022

build=$1 tree=$2 triplet=$3-linux-gnu sysroot=$4 cxx=$5
licences=$tree/share/doc/troupe/licenses
# The code of these packages is compiled into the program.
compiled_in=(libcli11-dev liblemon-dev libvalijson-dev nlohmann-json3-dev)

host_needs() { /usr/bin/python3 -B "$(dirname "$0")/host_needs.py" "$1" "$tree"; }
query_packages() { dpkg-query --admindir="$sysroot/var/lib/dpkg" "$@"; }

install_product() {
  local component
  for component in runtime service; do
    DESTDIR=$tree.staging cmake --install "$build" --prefix /usr --strip --component $component \
      >/dev/null
  done
  mv -T "$tree.staging/usr" "$tree"
  rm -rf "$tree.staging" "$tree/lib/systemd" "$tree/share/doc/troupe/changelog.Debian.gz"
  mv "$tree"/lib/troupe/libstdc++.so.* "$tree/lib/"
  install -m 644 "$(dirname "$0")/../../../LICENSE" "$tree/"
  install -m 644 "$(dirname "$0")/archive_readme.md" "$tree/README.md"
}

# add_library NAME: prints its package. dpkg knows a library under /lib or under /usr/lib.
add_library() {
  local found
  found=$(query_packages --search "*/lib/$triplet/$1") || {
    echo "$0: cannot add $1 and its licence, because no installed Debian package owns it" >&2
    return 1
  }
  install -m 644 "$sysroot${found##*: }" "$tree/lib/"
  # A run path applies only to a file's direct dependencies, so each library needs its own.
  # shellcheck disable=SC2016
  patchelf --set-rpath '$ORIGIN' "$tree/lib/$1"
  found=${found##*$'\n'} # Earlier lines describe diversions.
  echo "${found%%:*}"
}

# Adds the libraries that the tree lacks, and then theirs. Prints their packages.
add_libraries() {
  local missing library
  missing=$(host_needs missing)
  for library in $missing; do
    add_library "$library"
  done
  [[ -z $missing ]] || add_libraries
}

# add_licences PACKAGE...
add_licences() {
  local package
  for package in "$@"; do
    install -D -m 644 "$sysroot/usr/share/doc/$package/copyright" "$licences/$package.txt"
  done
  # Debian's copyright files refer to these texts instead of quoting them.
  cp -r /usr/share/common-licenses "$licences/"
  query_packages --show "$@" | sort -u >"$licences/VERSIONS"
}

replace_cxx_library() {
  local file package
  rm "$tree"/lib/libstdc++.so.*
  file=$(readlink "$cxx/lib/libstdc++.so.6")
  install -m 644 --strip --strip-program="$triplet-strip" "$cxx/lib/$file" "$tree/lib/"
  ln -s "$file" "$tree/lib/libstdc++.so.6"
  package=$(basename "$cxx"/conda-meta/libstdcxx-*.json .json)
  printf 'libstdcxx\t%s\n' "${package#*-}" >>"$licences/VERSIONS"
  cat - "$cxx/share/licenses/libstdc++/RUNTIME.LIBRARY.EXCEPTION" >"$licences/libstdcxx.txt" <<TEXT
lib/$file is GCC's C++ library, from conda-forge's package $package.
Copyright (C) Free Software Foundation, Inc.
Source: https://ftp.gnu.org/gnu/gcc/
Build scripts: https://github.com/conda-forge/ctng-compilers-feedstock
Licence: common-licenses/GPL-3, with the following exception.

TEXT
}

install_product
packages=$(add_libraries)
# Boost is compiled in too, and its package's name has the version.
boost=$(query_packages --search /usr/include/boost/version.hpp)
# shellcheck disable=SC2086
add_licences $packages "${boost%%:*}" "${compiled_in[@]}"
if [[ -n $cxx ]]; then
  replace_cxx_library
  host_needs check
fi

cd "$tree"
checksums=$(find . -type f -printf '%P\0' | LC_ALL=C sort -z | xargs -0 sha256sum)
printf '%s\n' "$checksums" >SHA256SUMS
