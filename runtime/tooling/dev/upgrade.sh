# shellcheck shell=bash
# Part of ./dev: builds earlier releases, upgrades from them, and runs their tests.
: "${root:?}" "${jobs:?}" "${with_harness:?}"

# The releases for `./dev check upgrade` and `./dev bench --against`.
declare -A release_commits=([0.8.0]=611a61af1)
previous_release=0.8.0
# The newest release that an ensemble refuses as a peer.
older_release=0.7.0
older_commit=c2ac4d753

require_commit() {
  git -C "$root" cat-file -e "$1^{commit}" ||
    die "the git history lacks the release commit $1; run: git fetch --unshallow"
}

# install_whole SOURCE PREFIX: release 0.8.0 does not find the compiler's libstdc++ by itself.
install_whole() {
  mkdir -p "$2/lib/troupe"
  ln -sf "$("${CXX:-c++}" -print-file-name=libstdc++.so.6)" "$2/lib/troupe/"
  LD_LIBRARY_PATH=$2/lib/troupe${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH} CI=false "$1/dev" install "$2"
}

# install_without_recipes SOURCE PREFIX: for the older release, which needs Debian's compiler.
install_without_recipes() {
  install_missing clang-19
  PATH=/usr/bin:$PATH cmake -G Ninja -S "$1" -B "$1/build/release" -DCMAKE_BUILD_TYPE=Release \
    -DCMAKE_CXX_COMPILER=clang++-19 -DTROUPE_RECIPES=none -DTROUPE_QUICK_BUILD=ON
  PATH=/usr/bin:$PATH cmake --build "$1/build/release" --parallel "$jobs" --target installed_files
  PATH=/usr/bin:$PATH cmake --install "$1/build/release" --prefix "$2"
}

# provide_commit COMMIT INSTALLER: sets the caller's `prefix` to an installation of the commit, which
# appears only when it is complete. An interrupted build continues at the next call, because the
# extracted files have the time of the commit.
provide_commit() {
  local commit=$1 source=$root/build/releases/$1.source
  prefix=$root/build/releases/$commit
  # Each program must load its own plugins.
  unset TROUPE_PLUGIN_PATH
  [[ ! -d $prefix ]] || return 0
  install_missing git
  require_commit "$commit"
  say "dev: building release commit $commit once, into $prefix"
  mkdir -p "$source"
  git -C "$root" archive "$commit" | tar -x -C "$source"
  "$2" "$source" "$source/build/prefix"
  mv -T "$source/build/prefix" "$prefix"
  rm -rf "$source"
}

# provide_release COMMAND RELEASE: sets the caller's `prefix` to an installation of the release.
provide_release() {
  local commit=${release_commits[${2:-none}]:-}
  [[ -n $commit ]] || die "./dev $1 takes only the release ${!release_commits[*]}"
  provide_commit "$commit" install_whole
}

command_upgrade_test() {
  local prefix
  export TROUPE_PROGRAM="$root/build/release/bin/troupe"
  case $* in
    "" | "$previous_release")
      provide_release "check upgrade" "$previous_release"
      build_program program_and_plugins
      export TROUPE_PREVIOUS_PROGRAM="$prefix/bin/troupe" TROUPE_PREVIOUS_RELEASE=$previous_release
      exec "${with_harness[@]}" "$root/test/release/compat/run_upgrades.py"
      ;;
    "$older_release")
      build_program program_and_plugins
      provide_commit "$older_commit" install_without_recipes
      export TROUPE_OLDER_PROGRAM="$prefix/bin/troupe"
      exec "${with_harness[@]}" "$root/test/release/compat/test_older_peer.py"
      ;;
    *) die "usage: ./dev check upgrade [$older_release]" ;;
  esac
}

command_previous_tests() {
  local commit=${release_commits[$previous_release]} answer needs filter=(-R "${1:-.}")
  case $#:${1:-} in
    1:--no-long) filter=(-LE '^long$') ;;
    0: | 1:[!-]*) ;;
    *) die "usage: ./dev check previous-tests [--no-long | PATTERN]" ;;
  esac
  install_missing git "${long_test_packages[@]:?}"
  require_commit "$commit"
  configure_tests
  answer=$("${with_harness[@]}" "$root/test/release/compat/previous/prepare.py" "$commit" \
    "$root/build/release" "$root/build/previous-tests")
  read -ra needs <<<"$answer"
  if must "the release build" "$root/build/release.log" build_preset release "${needs[@]}"; then
    run_ctest previous-tests 1 "${filter[@]}"
  fi
  report_results
}
