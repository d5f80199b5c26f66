# shellcheck shell=bash
# Part of ./dev: checks the versions of GCC, CMake and Node.js, and installs them on request.

# Debian 12 and 13 have only older ones.
declare -A tool_versions=([g++]=16 [cmake]=4.4 [node]=26)
toolchain_prefix=/opt/troupe-toolchain
[[ ! -d $toolchain_prefix/bin ]] || PATH=$toolchain_prefix/bin:$PATH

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

# install_wrapper SYSTEM NAME COMMAND
install_wrapper() {
  printf '#!/bin/sh\nexec %s "$@"\n' "$3" |
    as_root install -D /dev/stdin "$1$toolchain_prefix/bin/$2"
}

# Makes conda-forge's GCC use the system's headers and libraries, and Debian's clang use this GCC's.
wrap_compilers() {
  local system=$1 prefix=$toolchain_prefix/gcc machine program folder
  local clang_option=--config-user-dir=$toolchain_prefix/bin
  machine=$(uname -m)
  for program in cc c++ gcc g++; do
    install_wrapper "$system" "$program" "$prefix/bin/$machine-conda-linux-gnu-$program --sysroot=/"
  done
  folder=$(dirname "$system$prefix"/lib/gcc/*/*/builtin.specs)
  # The package's own file gives every program a run path into the prefix.
  printf '*multilib:\n.:../lib:%s-linux-gnu ;\n\n' "$machine" | cat "$folder/builtin.specs" - |
    as_root install -m 644 /dev/stdin "$folder/specs"
  # clang then also takes the prefix's linker, which finds the libraries that a shared library needs
  # only with the sysroot. clangd reads this file because it lies beside c++.
  echo "--gcc-install-dir=${folder#"$system"} --sysroot=/" |
    as_root install -m 644 /dev/stdin "$system$toolchain_prefix/bin/$machine-pc-linux-gnu.cfg"
  for program in clang-22 clang++-22; do
    install_wrapper "$system" "$program" "/usr/bin/$program $clang_option"
  done
  install_wrapper "$system" clang-tidy-22 "/usr/bin/clang-tidy-22 --extra-arg=$clang_option"
}

# refers_to_toolchain FILE: whether FILE is a link into the toolchain, or a text with a path in it.
refers_to_toolchain() {
  if [[ -L $1 ]]; then
    [[ $(readlink "$1") == "$toolchain_prefix"/* ]]
  else
    grep -qsIF "$toolchain_prefix/" "$1"
  fi
}

# Release 0.8.0 made the toolchain the default of the whole system. This removes what it added
# outside the prefix. Another installation may use the same names, so each file must prove its origin.
unregister_toolchain() {
  local system=$1 loader_entry=$1/etc/ld.so.conf.d/00-gcc.conf machine file library added=()
  machine=$(uname -m)
  if refers_to_toolchain "$loader_entry"; then
    for file in "$system$toolchain_prefix"/gcc/lib/libstdc++.so.6.*; do
      library=/usr/lib/$machine-linux-gnu/${file##*/}
      if cmp -s "$file" "$system$library" &&
        ! dpkg-query --admindir="$system/var/lib/dpkg" --search "$library" &>/dev/null; then
        added+=("$system$library")
      fi
    done
  fi
  for file in "$system"/usr/local/bin/{cc,c++,gcc,g++,cmake,cpack,ctest,node,npm} \
    "$system"/usr/{local,lib/llvm-22}/bin/"$machine-pc-linux-gnu.cfg" "$loader_entry"; do
    if refers_to_toolchain "$file"; then added+=("$file"); fi
  done
  ((${#added[@]} > 0)) || return 0
  say "setup: removing what an earlier ./dev toolchain added to the system: ${added[*]}"
  as_root rm "${added[@]}"
  as_root /sbin/ldconfig -r "$system/"
  say "setup: delete the build folders that use the removed compiler, such as build/release"
}

# install_toolchain SYSTEM: SYSTEM is the directory of a Debian, or empty for this one. GCC has its
# own prefix, because its linker must not see the libraries of CMake and Node.js.
install_toolchain() {
  local program
  command -v micromamba >/dev/null ||
    die "GCC, CMake and Node.js come from conda-forge; install micromamba, and repeat the command"
  unregister_toolchain "$1"
  say "setup: installing GCC, CMake and Node.js into $1$toolchain_prefix"
  as_root rm -rf "$1$toolchain_prefix/bin"
  install_from_conda "$1" gcc "gxx_impl_linux-$(uname -m | sed s/^x86_//)=${tool_versions[g++]}"
  install_from_conda "$1" tools "cmake=${tool_versions[cmake]}" "nodejs=${tool_versions[node]}"
  # CMake searches its own prefix, and would build Troupe with the libraries that it finds there.
  as_root rm -rf "$1$toolchain_prefix"/tools/{include,lib/cmake,lib/pkgconfig,lib/*.so,lib/*.a}
  wrap_compilers "$1"
  for program in cmake cpack ctest node npm; do
    as_root ln -s "../tools/bin/$program" "$1$toolchain_prefix/bin/"
  done
}

command_toolchain() {
  (($# == 0)) || die "./dev toolchain takes no arguments"
  has_apt || die "./dev toolchain works only on Debian; install GCC, CMake and Node.js yourself"
  install_toolchain ''
  say "setup: ./dev now uses these tools. For your own commands, run:" \
    "export PATH=$toolchain_prefix/bin:\$PATH"
}
