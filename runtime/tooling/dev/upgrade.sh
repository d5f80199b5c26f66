# shellcheck shell=bash
# Part of ./dev: builds earlier releases, upgrades from them, and runs their tests.
: "${root:?}" "${with_harness:?}"

# The releases for `./dev check upgrade` and `./dev bench --against`, and the default of the former.
declare -A release_commits=(
  [0.1.0]=83662f8 [0.2.0]=ca1278d5 [0.3.0]=d324d9af [0.4.0]=dc12339f [0.5.0]=34f78051
  [0.6.0]=f2ef1044 [0.7.0]=c2ac4d753 [0.8.0]=611a61af1
)
previous_release=0.8.0

require_commit() {
  git -C "$root" cat-file -e "$1^{commit}" ||
    die "the git history lacks the release commit $1; run: git fetch --unshallow"
}

# install_release COMMIT PREFIX: PREFIX appears only when it is complete. An interrupted build
# continues at the next call, because the extracted files have the time of the commit.
install_release() {
  local commit=$1 prefix=$2 source=$2.source search_path=$PATH
  require_commit "$commit"
  say "dev: building release commit $commit once, into $prefix"
  mkdir -p "$source"
  git -C "$root" archive "$commit" | tar -x -C "$source"
  # Releases before 0.8.0 have no toolchain of their own, and need Debian's compilers.
  [[ -f $source/runtime/tooling/dev/toolchain.sh ]] || search_path=/usr/bin:$PATH
  CI=false PATH=$search_path "$source/dev" install "$source/build/prefix"
  mv -T "$source/build/prefix" "$prefix"
  rm -rf "$source"
}

# provide_release COMMAND RELEASE: sets the caller's `prefix` to an installation of the release.
provide_release() {
  local commit=${release_commits[${2:-none}]:-}
  [[ -n $commit ]] || die "./dev $1 takes one of these releases: ${!release_commits[*]}"
  prefix=$root/build/releases/$commit
  install_missing git
  [[ -d $prefix ]] || install_release "$commit" "$prefix"
  # Each program must load its own plugins.
  unset TROUPE_PLUGIN_PATH
}

command_upgrade_test() {
  local release=${*:-$previous_release} prefix
  provide_release "check upgrade" "$release"
  build_program program_and_plugins cpp_driver carts
  export TROUPE_PREVIOUS_PROGRAM="$prefix/bin/troupe" TROUPE_PREVIOUS_RELEASE=$release
  export TROUPE_PROGRAM="$root/build/release/bin/troupe"
  exec "${with_harness[@]}" "$root/test/release/compat/run_upgrades.py"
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
