# shellcheck shell=bash
# Part of ./dev: the checks that are too slow for CI.
: "${root:?}" "${with_harness:?}" "${cpp_test_packages[@]:?}"
: "${test_packages[@]:?}" "${client_packages[@]:?}" "${fuzz_packages[@]:?}"

# The command behind each check. `./dev COMMAND` works too.
declare -A check_commands=(
  [long]=long-test [sanitizers]=sanitize [threads]=thread-test [gcc]=gcc-test [seeds]=soak
  [fuzz]=fuzz [upgrade]=upgrade-test [history]=abandon-test [applications]=applications
  [archive]=archive-test [disaster]=disaster-test [chart-objects]=chart-check [chart]=chart-test
  [previous-tests]=previous-tests [subproject]=subproject-test [arm64]=arm64-test [release]=release-check
  [io-threads]=io-thread-test [caf]=caf-test
)

list_checks() {
  cat <<'TEXT'
usage: ./dev check NAME [ARGUMENT...]

  long [PATTERN]         the tests that are too slow for CI; with PATTERN, the matching tests of
                         every tier
  sanitizers [PATTERN]   the C++ tests under AddressSanitizer and UndefinedBehaviorSanitizer
  threads [PATTERN]      the tests that cross threads, under ThreadSanitizer
  io-threads [PATTERN]   the suites of protocols, TLS and limits, with four I/O threads per server
  gcc [PATTERN]          a fully optimised build in build/gcc, and its C++ tests
  caf [PATTERN]          a build in build/caf with the CAF 1.1 below CAF_ROOT, and its C++ tests
  subproject             build Troupe again inside a parent CMake project, in build/subproject;
                         also only its locks and only its client, with the other libraries hidden
  seeds [PATTERN]        the simulations with many seeds (TROUPE_SEEDS, default 10000)
  fuzz [TARGET] [SECONDS]
                         each fuzz target, or TARGET, for SECONDS (default 60); findings become
                         files in build/fuzz/findings
  upgrade                upgrade three members under load from the previous release, and go back;
                         the first run builds it from the git history, into build/releases
  upgrade 0.7.0          build that release, and check only that an ensemble refuses it as a peer
  previous-tests [--no-long | PATTERN]
                         the previous release's process tests, unchanged, on the new program
  history [OPTION...]    abandon and retry 5,000 calls of every client library through leader
                         kills, and check their history; --help lists the options
  applications [NAME...] run ClickHouse, SolrCloud and Kafka on Troupe, and follow ZooKeeper 3.9.4;
                         the first run downloads them into build/applications
  archive                run the archive on minimal Debian 12 and 13, and on RHEL 9's libraries
  arm64                  run the archive for arm64 under qemu, in an ensemble with x86-64 members
  disaster [DIR]         recover a site and run the workers under systemd, with a new package or
                         the one in DIR
  chart-objects          validate the Helm chart with a Kubernetes API server on loopback
  chart                  install, scale, back up and restore the chart, with pods in namespaces
  release [PART...]      all of these, and Debian 13; a second call continues; --help lists the parts
TEXT
}

command_check() {
  if [[ ${1:-help} =~ ^(help|-h|--help)$ ]]; then
    list_checks
    return
  fi
  local command=${check_commands[$1]:-}
  if [[ -z $command ]]; then
    list_checks >&2
    die "there is no check $1; choose one of the above"
  fi
  "command_${command//-/_}" "${@:2}"
}

command_release_check() { exec /usr/bin/python3 -B "$root/runtime/tooling/dev/release_check.py" "$@"; }

command_sanitize() {
  (($# <= 1)) || die "usage: ./dev check sanitizers [PATTERN]"
  install_for_build "${cpp_test_packages[@]}"
  if must "the release build" "$root/build/release.log" build_tests release cpp_tests &&
    must "the sanitizer build" "$root/build/sanitized-tests.log" \
      build_tests sanitized-tests cpp_tests; then
    # Planted bugs test the checkers, which the release build does.
    run_ctest sanitized-tests 30 -L '^(unit|simulation|fuzz)$' -E '^simulation:.*planted' \
      -R "${1:-.}"
  fi
  report_results
}

command_thread_test() {
  (($# <= 1)) || die "usage: ./dev check threads [PATTERN]"
  install_for_build "${cpp_test_packages[@]}"
  if must "the sanitizer build" "$root/build/tsan.log" \
    build_tests tsan unit_tests actor_tests pattern_tests io_thread_tests program_and_plugins; then
    # These kinds of unit tests use Troupe's real threads. Only a real worker has the thread that
    # writes task logs.
    local units='.*embed|adapter|byte stream|a destroyed blocking|fault |handler scopes|locale'
    units+='|log lines|peers on loopback|pinned actor|reactor|run queue|sockets|workers'
    units+='|plugin crashes|stall meter'
    local others='actors:|patterns:|recipes:task_logs|io_threads:|server:(io_threads|tls)$'
    run_ctest tsan 1 -R "${1:-^(unit:($units)|$others)}"
  fi
  report_results
}

command_io_thread_test() {
  (($# <= 1)) || die "usage: ./dev check io-threads [PATTERN]"
  local suites='conformance:|robustness:isolation|clients:http_'
  suites+='|server:(tls|certificates|streams|http|hostile_|bad_input|many_watches|fanout|backup$)'
  TROUPE_TEST_IO_THREADS=4 command_long_test "${1:-^($suites)}"
}

command_gcc_test() {
  (($# <= 1)) || die "usage: ./dev check gcc [PATTERN]"
  install_for_build "${cpp_test_packages[@]}"
  if must "the GCC build" "$root/build/gcc.log" build_tests gcc all; then
    run_ctest gcc 30 -L '^(unit|simulation|fuzz)$' -LE '^long$' -R "${1:-.}"
  fi
  report_results
}

command_caf_test() {
  (($# <= 1)) || die "usage: ./dev check caf [PATTERN]"
  # CAF 0.17 has no such file, and CMake would take Debian's CAF if the prefix had none.
  [[ -n ${CAF_ROOT:-} && -n $(find "$CAF_ROOT"/lib*/ -name CAFConfig.cmake 2>/dev/null) ]] ||
    die "Debian has no CAF 1.1; install it, and set CAF_ROOT to its prefix"
  install_for_build "${cpp_test_packages[@]}"
  if must "the configuration" "$root/build/caf.log" configure caf "-DCAF_ROOT=$(realpath "$CAF_ROOT")" &&
    must "the build with CAF 1.1" "$root/build/caf.log" build_preset caf installed_files cpp_tests
  then
    run_ctest caf 30 -L '^unit$' -LE '^long$' -R "${1:-.}"
  fi
  report_results
}

command_subproject_test() {
  (($# == 0)) || die "./dev check subproject takes no arguments"
  mkdir -p "$root/build/subproject"
  TROUPE_SUBPROJECT_DIR=$root/build/subproject command_long_test '^cmake:(subproject|parts_built)$'
}

command_abandon_test() {
  local script=$root/test/clients/libraries/abandon_trial.py
  if [[ ${1:-} != -h && ${1:-} != --help ]]; then
    install_for_build "${test_packages[@]}" "${client_packages[@]}"
    build_tests release program_and_plugins cpp_driver
  fi
  exec "${with_harness[@]}" "$script" "$@"
}

command_soak() {
  (($# <= 1)) || die "usage: ./dev check seeds [PATTERN]"
  install_for_build "${cpp_test_packages[@]}"
  if must "the release build" "$root/build/release.log" build_tests release simulations; then
    run_ctest release/soak 10000 -R "${1:-.}"
  fi
  report_results
}

# Prints the folder of each fuzz target's seed inputs. Plugins have their own.
fuzz_corpora() {
  compgen -G "$root/test/fuzz/corpus/*"
  compgen -G "$root/plugins/*/test/fuzz/corpus/*" || true
}

# fuzz_target NAME SECONDS: inputs that reach new code are kept in build/fuzz/corpus and used again.
fuzz_target() {
  local name=$1 seconds=$2 seeds dictionary options=()
  local kept=$root/build/fuzz/corpus/$name findings=$root/build/fuzz/findings
  seeds=$(fuzz_corpora | grep "/$name\$")
  dictionary=$root/test/fuzz/dictionaries/$name.dict
  if [[ -f $dictionary ]]; then
    options+=("-dict=$dictionary")
  fi
  mkdir -p "$kept" "$findings"
  say "fuzz: $name for $seconds s"
  "$root/build/fuzz/bin/fuzz_$name" -max_total_time="$seconds" -timeout=10 -rss_limit_mb=2048 \
    -max_len=8192 -print_final_stats=1 -artifact_prefix="$findings/$name-" "${options[@]}" \
    "$kept" "$seeds" ||
    die "fuzz: $name found something; see $findings. Fix it, and keep the input in $seeds"
}

command_fuzz() {
  local names=() name seconds=60
  mapfile -t names < <(fuzz_corpora | sed 's|.*/||')
  if (($# > 0)) && [[ ! $1 =~ ^[0-9]+$ ]]; then
    [[ " ${names[*]} " == *" $1 "* ]] || die "there is no fuzz target $1; there are ${names[*]}"
    names=("$1")
    shift
  fi
  seconds=${1:-$seconds}
  install_for_build "${fuzz_packages[@]}"
  configure fuzz
  build_preset fuzz fuzz_programs
  for name in "${names[@]}"; do
    fuzz_target "$name" "$seconds"
  done
}
