#!/usr/bin/env bash
# usage: archive_tree.sh TROUPE.deb DIRECTORY
# Creates DIRECTORY with the content of the relocatable archive: the package's files below /usr, the
# libraries that they need on this system, the licences of those libraries, and checksums.
set -euo pipefail
shopt -s inherit_errexit
umask 022

package=$1 tree=$2
licences=$tree/share/doc/troupe/licenses
# The host provides the C and C++ runtimes, and OpenSSL so that its security updates apply. It also
# provides zlib and zstd, because its OpenSSL may need newer ones than the archive would have.
host_libraries='^lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+|ssl|crypto|z|zstd)\.so'
# The code of these packages is compiled into the program.
compiled_in=(libcli11-dev liblemon-dev libvalijson-dev nlohmann-json3-dev)

# Prints the path of each library that the tree needs and the host does not provide.
needed_libraries() {
  local found
  found=$(find "$tree/bin" "$tree/lib" -type f -exec env -u LD_LIBRARY_PATH ldd {} +)
  if grep 'not found' <<<"$found" >&2; then
    echo "$0: this system lacks the libraries above; use the system that built $package" >&2
    return 1
  fi
  awk '$2 == "=>" && $1 !~ /^libtroupe/ { print $1, $3 }' <<<"$found" |
    grep -Ev "$host_libraries" | cut -d ' ' -f 2 | sort -u
}

# owners_of LIBRARY...: prints the package of each. dpkg knows it under /lib or under /usr/lib.
owners_of() {
  local paths=("${@#/usr}") found library
  found=$(dpkg-query --search "${paths[@]}" "${paths[@]/#//usr}" 2>/dev/null) || true
  for library in "${paths[@]}"; do
    grep -m 1 -F "$library" <<<"$found" | cut -d : -f 1 || {
      echo "$0: the licence of $library is unknown, because no Debian package owns it" >&2
      return 1
    }
  done
}

mkdir "$tree"
dpkg-deb --fsys-tarfile "$package" |
  tar --extract --strip-components=2 --directory "$tree" --exclude=./usr/lib/systemd ./usr
rm "$tree/share/doc/troupe/changelog.Debian.gz"
install -m 644 "$(dirname "$0")/../../LICENSE" "$tree/"

libraries=$(needed_libraries)
for library in $libraries; do
  install -m 644 "$library" "$tree/lib/"
  # A run path applies only to a file's direct dependencies, so each library needs its own.
  # shellcheck disable=SC2016
  patchelf --set-rpath '$ORIGIN' "$tree/lib/${library##*/}"
done

# Boost is compiled in too, and its package's name has the version.
# shellcheck disable=SC2086
owners=$(owners_of $libraries /usr/include/boost/version.hpp | sort -u)
for owner in $owners "${compiled_in[@]}"; do
  install -D -m 644 "/usr/share/doc/$owner/copyright" "$licences/$owner.txt"
done
# Debian's copyright files refer to these texts instead of quoting them.
cp -r /usr/share/common-licenses "$licences/"
# shellcheck disable=SC2086
dpkg-query --show $owners "${compiled_in[@]}" >"$licences/VERSIONS"

cd "$tree"
checksums=$(find . -type f -printf '%P\0' | LC_ALL=C sort -z | xargs -0 sha256sum)
printf '%s\n' "$checksums" >SHA256SUMS
