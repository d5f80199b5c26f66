# shellcheck shell=bash
# Part of ./dev: checks the versions of GCC, CMake and Node.js, and installs them on request.

# Debian 12 and 13 have only older ones.
declare -A tool_versions=([g++]=16 [cmake]=4.4 [node]=26)
toolchain_prefix=/opt/troupe-toolchain

# tool_version PROGRAM: prints nothing if the program is missing.
tool_version() {
  local option=--version
  [[ $1 != g++ ]] || option=-dumpfullversion
  { "$1" "$option" 2>/dev/null || true; } | sed -nE '1s/^[^0-9]*([0-9.]+).*/\1/p'
}

# require_tools PROGRAM...: ends ./dev unless the PATH has these programs in the needed versions.
require_tools() {
  local program needed present lacking=
  for program in "$@"; do
    needed=${tool_versions[$program]} present=$(tool_version "$program")
    if ! printf '%s\n' "$needed" "$present" | sort --version-sort --check=quiet; then
      lacking+=$'\n'"  $program $needed or later, but the PATH has ${present:-none}"
    fi
  done
  [[ -z $lacking ]] || die "this command needs:$lacking
Put them first in the PATH. On Debian, with micromamba, ./dev toolchain installs them."
}

# install_from_conda SYSTEM NAME PACKAGE...
install_from_conda() {
  local prefix=$toolchain_prefix/$2
  as_root rm -rf "$1$prefix"
  as_root "$(command -v micromamba)" create --quiet --yes --prefix "$1$prefix" \
    --relocate-prefix "$prefix" --override-channels --channel conda-forge "${@:3}" >&2
}

# Makes conda-forge's GCC use the system's headers and libraries, and the system use its libstdc++.
register_gcc() {
  local system=$1 prefix=$toolchain_prefix/gcc machine program folder
  machine=$(uname -m)
  for program in cc c++ gcc g++; do
    printf '#!/bin/sh\nexec %s --sysroot=/ "$@"\n' "$prefix/bin/$machine-conda-linux-gnu-$program" |
      as_root install /dev/stdin "$system/usr/local/bin/$program"
  done
  folder=$(dirname "$system$prefix"/lib/gcc/*/*/builtin.specs)
  # The package's own file gives every program a run path into the prefix.
  printf '*multilib:\n.:../lib:%s-linux-gnu ;\n\n' "$machine" | cat "$folder/builtin.specs" - |
    as_root install -m 644 /dev/stdin "$folder/specs"
  # clang and clang-tidy would otherwise take the headers of Debian's GCC. clang then also takes the
  # prefix's linker, which finds the libraries that a shared library needs only with the sysroot.
  for program in /usr/local/bin /usr/lib/llvm-22/bin; do
    echo "--gcc-install-dir=${folder#"$system"} --sysroot=/" |
      as_root install -D -m 644 /dev/stdin "$system$program/$machine-pc-linux-gnu.cfg"
  done
  echo "$prefix/lib" | as_root install -m 644 /dev/stdin "$system/etc/ld.so.conf.d/00-gcc.conf"
  as_root install -m 644 "$system$prefix"/lib/libstdc++.so.6.* "$system/usr/lib/$machine-linux-gnu/"
  as_root /sbin/ldconfig -r "$system/"
}

# install_toolchain SYSTEM: SYSTEM is the directory of a Debian, or empty for this one. GCC has its
# own prefix, because the system's loader must not see the libraries of CMake and Node.js.
install_toolchain() {
  local program
  command -v micromamba >/dev/null ||
    die "GCC, CMake and Node.js come from conda-forge; install micromamba, and repeat the command"
  say "setup: installing GCC, CMake and Node.js into $1$toolchain_prefix"
  install_from_conda "$1" gcc "gxx_impl_linux-$(uname -m | sed s/^x86_//)=${tool_versions[g++]}"
  install_from_conda "$1" tools "cmake=${tool_versions[cmake]}" "nodejs=${tool_versions[node]}"
  # CMake searches its own prefix, and would build Troupe with the libraries that it finds there.
  as_root rm -rf "$1$toolchain_prefix"/tools/{include,lib/cmake,lib/pkgconfig,lib/*.so,lib/*.a}
  register_gcc "$1"
  for program in cmake cpack ctest node npm; do
    as_root ln -sfn "$toolchain_prefix/tools/bin/$program" "$1/usr/local/bin/"
  done
}

command_toolchain() {
  (($# == 0)) || die "./dev toolchain takes no arguments"
  has_apt || die "./dev toolchain works only on Debian; install GCC, CMake and Node.js yourself"
  install_toolchain ''
}
