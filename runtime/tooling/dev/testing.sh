# shellcheck shell=bash
# Part of ./dev: runs tests and linters, and counts their results.
: "${root:?}" "${jobs:?}" "${huge_pages:?}"

passed=0
failed=0
skipped=0
failures=() # The lines of the closing report.

# record_failure NAME LOG: counts a failed step, and keeps its last lines for the closing report.
record_failure() {
  failed=$((failed + 1))
  failures+=("FAILED: $1" "$(tail -n 15 "$2" | cut -c 1-300 | sed 's/^/    /')")
}

# Adds the numbers of ctest's summary in file LOG. Skipped tests are neither passed nor failed.
count_results() {
  local log=$1 summary bad total left_out
  summary=$(grep -E '^[0-9]+% tests passed[, ]' "$log" | tail -n 1) || summary=
  if [[ ! $summary =~ passed(,\ ([0-9]+)\ tests?\ failed)?\ out\ of\ ([0-9]+) ]]; then
    record_failure ctest "$log"
    return
  fi
  bad=${BASH_REMATCH[2]:-0}
  total=${BASH_REMATCH[3]}
  left_out=$(grep -cE '^[[:space:]]+[0-9]+ - .* \((Skipped|Disabled)\)$' "$log") || true
  passed=$((passed + total - bad - left_out))
  failed=$((failed + bad))
  skipped=$((skipped + left_out))
}

# run_ctest PRESET SEEDS [CTEST_OPTION...]: properties are tried with the same cases every time,
# unless RC_PARAMS says otherwise.
run_ctest() {
  local preset=$1 seeds=$2 stem=$root/build/$1${log_suffix:-}
  local log=$stem-ctest.log skips=$stem-skips.log junit=$stem-ctest.xml
  shift 2
  rm -f "$junit"
  say "test: running preset $preset"
  : >"$skips"
  # Otherwise each of the tests' many Python processes would compile these modules again.
  /usr/bin/python3 -m compileall -q "$root"/{runtime/client/python/troupe,test/support} || true
  # The launcher is for tests that build a project of their own. Each job has two slots: a busy test
  # takes both, and a suite that mostly waits takes one.
  CMAKE_CXX_COMPILER_LAUNCHER="env;$huge_pages" \
    RC_PARAMS=${RC_PARAMS:-seed=20261122} TROUPE_SEEDS=${TROUPE_SEEDS:-$seeds} \
    TROUPE_SKIP_LOG=$skips ctest --test-dir "$root/build/$preset" --output-on-failure \
    --output-junit "$junit" --test-output-truncation head --no-label-summary \
    --no-tests=error --parallel "$((2 * jobs))" "$@" 2>&1 | tee "$log" || true
  count_results "$log"
  if [[ -f $junit ]]; then
    mapfile -t -O "${#failures[@]}" failures \
      < <(/usr/bin/python3 -B "$root/runtime/tooling/dev/failed_tests.py" "$preset" "$junit")
  fi
  # Cases of suites that ran only in part.
  sed 's/^/skipped: /' "$skips"
  skipped=$((skipped + $(wc -l <"$skips")))
}

# build_tests PRESET TARGET...
build_tests() { configure "$1" -DTROUPE_TESTS=ON && build_preset "$@"; }

# must NAME LOG COMMAND...: a step that fails counts as a failed test. COMMAND writes LOG.
must() {
  "${@:3}" && return
  say "test: $1 failed"
  record_failure "$1" "$2"
  return 1
}

# run_linters [OPTION...] [FILE...]
run_linters() {
  env "$huge_pages" /usr/bin/python3 -B "$root/test/lint/lint.py" "$root" \
    --build "$root/build/release" --jobs "$jobs" "$@"
}

# prepare_tests TARGET PACKAGE...: installs the packages and builds the target. On a fresh machine,
# apt needs minutes and at most one processor, so the build starts beside it. The second build
# reports a failure, and adds the programs that need the new packages.
prepare_tests() {
  local target=$1
  shift
  install_for_build "${cpp_test_packages[@]:?}"
  if has_apt && [[ -n $(unmet_entries "$@") ]]; then
    # Unlike a background job, both sides of a pipeline end at Ctrl-C, and sudo can prompt.
    # shellcheck disable=SC2260
    install_missing "$@" >&2 | build_tests release "$target" || true
  fi
  install_missing "$@"
  must "the release build" "$root/build/release.log" build_tests release "$target"
}

# select_tests names|needs TIER LABEL PATTERN
select_tests() { /usr/bin/python3 -B "$root/runtime/tooling/dev/select_tests.py" "$root/build/release" "$@"; }

configure_tests() {
  install_for_build "${cpp_test_packages[@]}"
  configure release -DTROUPE_TESTS=ON
}

# run_tier TIER SEEDS [CTEST_OPTION...]
run_tier() {
  case $1 in
    default) set -- "$@" -LE '^(integration|long)$' ;;
    integration | long) set -- "$@" -L "^$1\$" ;;
  esac
  run_ctest release "${@:2}"
}

# run_matching TIER SEEDS LABEL PATTERN: installs and builds only what the selected tests need.
run_matching() {
  local tier=$1 seeds=$2 label=$3 pattern=$4 answer needs
  configure_tests
  answer=$(select_tests needs "$tier" "$label" "$pattern")
  [[ $tier != first ]] || tier=${answer%% *}
  case ${answer%% *} in
    default) install_missing "${test_packages[@]:?}" ;;
    integration) install_missing "${integration_packages[@]:?}" ;;
    long) install_missing "${long_test_packages[@]:?}" ;;
  esac
  if [[ $answer != default* ]]; then
    install_node_tools
    configure release # Some programs have a target only with these packages.
    answer=$(select_tests needs "$tier" "$label" "$pattern")
  fi
  read -ra needs <<<"$answer"
  if ((${#needs[@]} == 1)) ||
    must "the release build" "$root/build/release.log" build_preset release "${needs[@]:1}"; then
    run_tier "$tier" "$seeds" -L "$label" -R "$pattern" -E '_NOT_BUILT$'
  fi
}

# run_default_tier SEEDS SUITES_TARGET CPP_TARGET [CTEST_OPTION...]: the process suites mostly wait,
# so the C++ tests compile meanwhile, in the processor time that the suites leave.
run_default_tier() {
  prepare_tests "$2" "${test_packages[@]}" || return 0
  set -m
  (
    chrt --idle --pid 0 "$BASHPID" || renice -n 19 -p "$BASHPID"
    build_preset release "$3"
  ) >"$root/build/release-background.log" 2>&1 </dev/null &
  compiler=$!
  set +m
  trap 'kill -- "-$compiler" 2>/dev/null' EXIT
  log_suffix=-process run_tier default "$1" -L '^process$' "${@:4}"
  tail -n 1 -f --pid="$compiler" "$root/build/release-background.log" >&2
  trap - EXIT
  # After a failure, the second build shows the compiler's messages.
  if wait "$compiler" ||
    must "the release build" "$root/build/release.log" build_preset release "$3"; then
    run_ctest release "$1" -LE '^(process|integration|long)$' "${@:4}"
  fi
}

# run_essential_tests build|no-build SEEDS: the tests of test/essential_suites.txt, the repository
# rules and a small simulation.
run_essential_tests() {
  local code=0
  if [[ $1 == build ]]; then
    run_default_tier "$2" essential_programs essential_tests -L '^essential$'
  else
    run_tier default "$2" -L '^essential$'
  fi
  report_results || code=$?
  echo 'These were the essential tests. Run ./dev test --all before you submit a change.'
  return "$code"
}

# `--ci` installs only what .ci/run needs, and builds the tests meanwhile. `test` and `lint` can then
# run side by side, each with --no-build.
command_setup() {
  case $* in
    '') install_missing "${build_packages[@]:?}" "${long_test_packages[@]:?}" ;;
    --ci) prepare_tests all "${integration_packages[@]:?}" "${lint_packages[@]:?}" ;;
    *) die "usage: ./dev setup [--ci]" ;;
  esac
  install_node_tools
}

command_test() {
  local option tier='' label=. pattern='' action=build seeds=20 filter=()
  local usage='usage: ./dev test [--all | --quick | --integration] [--list | --no-build] [PATTERN]'
  if [[ $* == '--rest --no-build' ]]; then # For .ci/run: the tests that --all adds.
    run_ctest release "$seeds" -LE '^(essential|integration|long)$'
    report_results
    return
  fi
  for option in "$@"; do
    case $tier:$option in
      :--all) tier=default ;;
      :--quick) tier=default label='^(unit|simulation|fuzz|tidy)$' ;;
      :--integration) tier=integration ;;
      *:--list | *:--no-build) action=${option#--} ;;
      *)
        [[ $option != -* && -z $pattern ]] || die "unexpected $option; $usage"
        pattern=$option
        ;;
    esac
  done
  if [[ $action == list ]]; then
    configure_tests
    select_tests names "${tier:-any}" "$label" "$pattern"
    return
  elif [[ -z $tier$pattern ]]; then
    run_essential_tests "$action" "$seeds"
    return
  elif [[ $action == no-build ]]; then
    # The entry of a program that was not built has no label, and must fail.
    [[ $label == . ]] || filter=(-L "$label")
    run_tier "${tier:-default}" "$seeds" "${filter[@]}" -R "${pattern:-.}"
  elif [[ -n $pattern ]]; then
    run_matching "${tier:-first}" "$seeds" "$label" "$pattern"
  elif [[ $tier == integration ]]; then
    run_matching integration "$seeds" . .
  elif [[ $label != . ]]; then
    prepare_tests cpp_tests "${quick_test_packages[@]:?}" && run_tier default "$seeds" -L "$label"
  else
    run_default_tier "$seeds" process_test_programs all
  fi
  report_results
}

command_long_test() {
  case $# in
    0) run_matching long 100 . . ;;
    1) run_matching any 100 . "$1" ;;
    *) die "usage: ./dev check long [PATTERN]" ;;
  esac
  report_results
}

command_lint() {
  local clean=true headers
  require_tools node
  if [[ ${1:-} == --no-build ]]; then
    shift
  else
    # The linters read sources, so only the generated headers must exist.
    install_missing "${lint_packages[@]}"
    install_node_tools
    configure_tests
    mapfile -t headers < <(generated_headers)
    build_preset release "${headers[@]}"
  fi
  /usr/bin/python3 -B "$root/test/lint/tidy/tidy.py" "$root" || clean=false
  run_linters "$@" || clean=false
  $clean || die "lint found the problems above"
  say "lint: clean"
}

# Prints the closing report, and fails unless tests ran and none failed.
report_results() {
  if ((${#failures[@]} > 0)); then
    printf '%s\n' '' "${failures[@]}" ''
  fi
  printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped"
  ((failed == 0 && passed > 0))
}
