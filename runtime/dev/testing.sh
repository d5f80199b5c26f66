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
  summary=$(grep -E '^[0-9]+% tests passed, ' "$log" | tail -n 1) || summary=
  if [[ ! $summary =~ ([0-9]+)\ tests?\ failed\ out\ of\ ([0-9]+) ]]; then
    record_failure ctest "$log"
    return
  fi
  bad=${BASH_REMATCH[1]}
  total=${BASH_REMATCH[2]}
  left_out=$(grep -cE '^[[:space:]]+[0-9]+ - .* \((Skipped|Disabled)\)$' "$log") || true
  passed=$((passed + total - bad - left_out))
  failed=$((failed + bad))
  skipped=$((skipped + left_out))
}

# run_ctest PRESET SEEDS [CTEST_OPTION...]: properties are tried with the same cases every time,
# unless RC_PARAMS says otherwise.
run_ctest() {
  local preset=$1 seeds=$2 log=$root/build/$1-ctest.log skips=$root/build/$1-skips.log
  local junit=$root/build/$1-ctest.xml
  shift 2
  rm -f "$junit"
  say "test: running preset $preset"
  : >"$skips"
  # The launcher is for tests that build a project of their own. Each job has two slots: a busy test
  # takes both, and a suite that mostly waits takes one.
  CMAKE_CXX_COMPILER_LAUNCHER="env;$huge_pages" \
    RC_PARAMS=${RC_PARAMS:-seed=20261122} TROUPE_SEEDS=${TROUPE_SEEDS:-$seeds} \
    TROUPE_SKIP_LOG=$skips ctest --test-dir "$root/build/$preset" --output-on-failure \
    --output-junit "$junit" --test-output-truncation head \
    --no-tests=error --parallel "$((2 * jobs))" "$@" 2>&1 | tee "$log" || true
  count_results "$log"
  if [[ -f $junit ]]; then
    mapfile -t -O "${#failures[@]}" failures \
      < <(/usr/bin/python3 -B "$root/runtime/dev/failed_tests.py" "$preset" "$junit")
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
  install_missing "${build_packages[@]:?}" "${cpp_test_packages[@]:?}"
  if has_apt && [[ -n $(unmet_entries "$@") ]]; then
    # Unlike a background job, both sides of a pipeline end at Ctrl-C, and sudo can prompt.
    # shellcheck disable=SC2260
    install_missing "$@" >&2 | build_tests release "$target" || true
  fi
  install_missing "$@"
  must "the release build" "$root/build/release.log" build_tests release "$target"
}

# tests_of_tier TIER: prints the names of its ctest entries.
tests_of_tier() {
  ctest --test-dir "$root/build/release" --show-only -L "^$1\$" | sed -n 's/^ *Test *#[0-9]*: //p'
}

describe_other_tiers() {
  echo "Left to ./dev long-test: $(tests_of_tier long | wc -l) slow tests."
  echo "Left to ./dev test --integration, which installs Java, Go, ZooKeeper, Chromium and servers:"
  tests_of_tier integration | sort | paste -s -d ' ' | fold -s -w 98 | sed 's/^/  /; s/ $//'
}

command_setup() {
  case $* in
    '') install_missing "${build_packages[@]}" "${long_test_packages[@]:?}" ;;
    --ci) prepare_tests all "${integration_packages[@]:?}" "${lint_packages[@]:?}" ;;
    *) die "usage: ./dev setup [--ci]" ;;
  esac
}

command_test() {
  local option tier=default prepare=prepare_tests note=
  for option in "$@"; do
    case $tier:$option in
      default:--quick | default:--integration) tier=${option#--} ;;
      *:--no-build) prepare=true ;;
      *) die "unexpected $option; usage: ./dev test [--quick | --integration] [--no-build]" ;;
    esac
  done
  case $tier in
    quick)
      $prepare cpp_tests "${quick_test_packages[@]:?}" &&
        run_ctest release 50 -L '^(unit|simulation|fuzz|tidy)$' -LE '^long$'
      ;;
    default)
      $prepare all "${test_packages[@]:?}" && note=$(describe_other_tiers) &&
        run_ctest release 50 -LE '^(integration|long)$'
      ;;
    integration)
      $prepare all "${integration_packages[@]}" && run_ctest release 50 -L '^integration$'
      ;;
  esac
  report_results "$note"
}

command_long_test() {
  (($# <= 1)) || die "usage: ./dev long-test [PATTERN]"
  local selection=(-L '^long$')
  (($# == 0)) || selection=(-R "$1")
  install_missing "${build_packages[@]}" "${long_test_packages[@]}"
  if must "the release build" "$root/build/release.log" \
    build_tests release all bench_programs cpp_driver; then
    run_ctest release 100 "${selection[@]}"
  fi
  report_results
}

command_lint() {
  local clean=true
  if [[ ${1:-} == --no-build ]]; then
    shift
  else
    prepare_tests all "${lint_packages[@]}"
  fi
  /usr/bin/python3 -B "$root/test/lint/tidy/tidy.py" "$root" || clean=false
  run_linters "$@" || clean=false
  $clean || die "lint found the problems above"
  say "lint: clean"
}

# report_results [NOTE]: prints the closing report, and fails unless tests ran and none failed.
report_results() {
  if ((${#failures[@]} > 0)); then
    printf '%s\n' '' "${failures[@]}" ''
  fi
  [[ -z ${1:-} ]] || printf '%s\n' "$1"
  printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped"
  ((failed == 0 && passed > 0))
}
