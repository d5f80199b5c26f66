# shellcheck shell=bash
# Part of ./dev: the relocatable archives, for this processor and for arm64, and their checks.
: "${root:?}" "${with_harness:?}" "${build_packages[@]:?}"

# A compiler's libstdc++ may need a newer glibc than the rest of the archive. This one does not.
bundled_cxx=libstdcxx=16
# With these, clang compiles for arm64 against GCC's library.
arm64_cxx=("$bundled_cxx" libstdcxx-devel_linux-aarch64=16 libgcc-devel_linux-aarch64=16 libgcc=16)
el9_libraries=(
  sysroot_linux-64=2.34 libstdcxx-ng=11 libgcc-ng=11 openssl=3.0 libzlib=1.2.11 zstd=1.5.1
)
el9_sasl=(cyrus-sasl=2.1.27 krb5=1.21 keyutils)
cross_packages=(clang-22 lld-22 binutils-aarch64-linux-gnu qemu-user-static patchelf)

# conda_prefix ARCHITECTURE PACKAGE...: prints a directory with these packages of conda-forge, and
# without their dependencies. Only the first call downloads them.
conda_prefix() {
  local prefix
  prefix=$root/build/conda/$1-${2%%=*}-$(md5sum <<<"$*" | cut -c 1-8)
  if [[ ! -f $prefix/complete ]]; then
    command -v micromamba >/dev/null || { say "setup: micromamba is not installed" && return 1; }
    say "setup: installing ${*:2} from conda-forge"
    rm -rf "$prefix"
    micromamba create --quiet --yes --no-deps --prefix "$prefix" --platform "linux-${1#x86_}" \
      --override-channels --channel conda-forge "${@:2}" >&2 || return 1
    touch "$prefix/complete"
  fi
  printf '%s\n' "$prefix"
}

# make_archive BUILD OUTPUT [ARCHITECTURE SYSROOT]: a minimal system has gzip, but no xz.
make_archive() {
  local architecture=${3:-$(uname -m)} name cxx=''
  name=troupe-$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$1/CMakeCache.txt")
  say "package: making the archive"
  if [[ $(debian_release) != 12 ]] || ! cxx=$(conda_prefix "$architecture" "$bundled_cxx"); then
    say "package: this archive has the compiler's libstdc++, and may not run on RHEL 9;" \
      "for that, make it on Debian 12 with micromamba and access to conda-forge"
  fi
  "$root/runtime/tooling/packaging/archive_tree.sh" "$1" "$2/work/$name" "$architecture" "${4:-}" "$cxx"
  tar --create --gzip --sort=name --owner=0 --group=0 --numeric-owner \
    --file "$2/$name-linux-$architecture.tar.gz" --directory "$2/work" "$name"
}

# download_arm64_packages STATE PACKAGE...: into STATE/archives. The system's apt does not change.
download_arm64_packages() {
  local log=$root/build/arm64-root.log with_dependencies
  local apt=(apt-get -o "Dir::State=$1" -o "Dir::State::status=$1/status" -o "Dir::Cache=$1"
    -o APT::Architecture=arm64 -o APT::Architectures=arm64)
  mkdir -p "$1"/{lists,archives}/partial
  touch "$1/status"
  logged "$log" "${apt[@]}" update
  # valijson has only headers, but its package depends on Qt and Poco.
  mapfile -t with_dependencies < <(printf '%s\n' "${@:2}" | grep -vx libvalijson-dev)
  logged "$log" "${apt[@]}" install --download-only --yes --no-install-recommends \
    "${with_dependencies[@]}"
  (cd "$1/archives" && logged "$log" "${apt[@]}" download libvalijson-dev)
}

# unpack_package PACKAGE SYSROOT: also records it for dpkg-query, which finds a library's licence.
unpack_package() {
  local database=$2/var/lib/dpkg
  mkdir -p "$database/info"
  dpkg-deb --vextract "$1" "$2" | sed -n 's|^\.\(.*[^/]\)$|\1|p' \
    >"$database/info/$(dpkg-deb --field "$1" Package).list"
  dpkg-deb --field "$1" Package Version Architecture Maintainer Description >>"$database/status"
  printf 'Status: install ok installed\n\n' >>"$database/status"
}

# make_arm64_root DIRECTORY: does nothing if the directory has the build's libraries already.
make_arm64_root() {
  local libraries package link cxx
  mapfile -t libraries < <(printf '%s\n' "${build_packages[@]}" | grep -e '-dev$' | LC_ALL=C sort -u)
  cxx=$(conda_prefix aarch64 "${arm64_cxx[@]}") || die "the build for arm64 needs micromamba"
  [[ ! -f $1/complete || $(<"$1/complete") != "${libraries[*]}" ]] || return 0
  say "setup: unpacking Debian's libraries for arm64 into $1"
  rm -rf "$1"
  download_arm64_packages "$1/apt" "${libraries[@]}"
  for package in "$1"/apt/archives/*.deb; do
    unpack_package "$package" "$1"
  done
  rm -rf "$1/apt"
  [[ -e $1/lib ]] || ln -s usr/lib "$1/lib"
  # An absolute link would lead out of the sysroot.
  find "$1" -lname '/*' | while read -r link; do
    ln -sfnr "$1$(readlink "$link")" "$link"
  done
  mkdir -p "$1/opt"
  cp -a "$cxx" "$1/opt/gcc"
  cp -a "$cxx"/lib/{libstdc++.so.*,libatomic.so*} "$1/usr/lib/aarch64-linux-gnu/"
  printf '%s\n' "${libraries[*]}" >"$1/complete"
}

# Builds the archive for arm64 in build/arm64/package.
build_arm64_archive() {
  local output=$root/build/arm64/package
  has_apt || die "the archive for arm64 is made on Debian"
  install_for_build "${cross_packages[@]}"
  make_arm64_root "$root/build/arm64-root"
  configure arm64
  build_preset arm64 installed_files
  rm -rf "$output"
  mkdir -p "$output/work"
  make_archive "$root/build/arm64" "$output" aarch64 "$root/build/arm64-root"
  rm -rf "$output/work"
  (cd "$output" && sha256sum -- *.tar.gz >SHA256SUMS)
}

# require_archive_builder CHECK: the checks cover the archives with conda-forge's libstdc++.
require_archive_builder() {
  if [[ $(debian_release) != 12 || $(uname -m) != x86_64 ]] || ! command -v micromamba >/dev/null
  then
    die "./dev check $1 needs Debian 12 on x86-64, and micromamba"
  fi
}

# test_archive ARCHIVE [CASE...]: the test changes only overlays, so the roots stay minimal.
test_archive() {
  local release el9 sasl
  for release in 12 13; do
    make_debian_root "$release" "$root/build/minimal-$release"
  done
  el9=$(conda_prefix x86_64 "${el9_libraries[@]}")
  sasl=$(conda_prefix x86_64 "${el9_sasl[@]}")
  as_root unshare --mount "${with_harness[@]}" -W ignore \
    "$root/test/release/package/test_archive.py" "$1" "$root"/build/minimal-{12,13} \
    "$el9" "$sasl" "${@:2}"
}

command_archive_test() {
  (($# == 0)) || die "./dev check archive takes no arguments"
  require_archive_builder archive
  command_setup
  build_release
  test_archive "$root/build/release/package"/troupe-*.tar.gz
}

command_arm64_test() {
  (($# == 0)) || die "./dev check arm64 takes no arguments"
  require_archive_builder arm64
  install_missing "${test_packages[@]:?}"
  build_program program_and_plugins
  build_arm64_archive
  "${with_harness[@]}" "$root/test/release/package/test_arm64.py" \
    "$root/build/arm64/package"/troupe-*.tar.gz "$root/build/arm64-root"
}
