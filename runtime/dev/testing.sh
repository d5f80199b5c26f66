# shellcheck shell=bash
# Part of ./dev: runs tests and linters, and counts their results.
: "${root:?}" "${jobs:?}" "${huge_pages:?}"

passed=0
failed=0
skipped=0
failures=() # The lines of the closing report.
# These take minutes to build or run, so `./dev long-test` runs them instead of CI.
# The patterns have no parentheses: ctest ignores an expression with over nine pairs.
long_test_names=(
  'bench:.*' 'machines:.*' 'simulation:.*planted in ensembles.*'
  cmake:subproject compat:installed_api embedded:installed lint:finds_violations package:install
  clients:{access_commands,access_file,generator,libraries,python_aio,python_fork,python_install}
  conformance:{follow,migrate_command,migration}
  console:{access_page,demo,job_repairs,recipe_pages,server_pages}
  docs:production
  install:{component_guide,cpp_client,example,faulty_plugin,guide,headers}
  plugin:lock:all_orders
  recipes:{expensive_handlers,handler_faults,lifecycle,mixed_locks,parcels,quarantine,recipe_costs}
  recipes:{stray_znodes,typed_jobs}
  robustness:{disks,isolation,load_generator}
  server:{access_recovery,composition,configs,ensemble_configs,ensemble_plugins,export_protection}
  server:{fanout,foreign_member,hostile_pace,import,import_gaps,inspect,load_balancing}
  server:{many_children,migrate,older_history,quotas,read_only,secure_deployment,session_renewal}
  server:{tree_limit,two_teams,user_names,zoo_cfg_security,zookeeper_package}
)
long_tests=$(printf '^%s$|' "${long_test_names[@]}")
long_tests=${long_tests%|}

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
  # Some tests build a project of their own. These settings make its compiler as fast as ours.
  CXXFLAGS=--param=ggc-min-heapsize=1048576 CMAKE_CXX_COMPILER_LAUNCHER="env;$huge_pages" \
    RC_PARAMS=${RC_PARAMS:-seed=20261122} TROUPE_SEEDS=${TROUPE_SEEDS:-$seeds} \
    TROUPE_SKIP_LOG=$skips ctest --test-dir "$root/build/$preset" --output-on-failure \
    --output-junit "$junit" --test-output-truncation head \
    --no-tests=error --parallel "$jobs" "$@" 2>&1 | tee "$log" || true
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

# in_idle_time LOG COMMAND...: starts COMMAND in the background, where it gets only the processor
# time that nothing else wants. Many tests wait for servers and leave the processors idle.
in_idle_time() {
  (
    chrt --idle --pid 0 "$BASHPID" || renice -n 19 -p "$BASHPID"
    "${@:2}"
  ) >"$1" 2>&1 </dev/null &
}

# await PID LOG: shows the log of a background command until it ends, and returns its exit code.
await() {
  tail -n +1 -f --pid="$1" "$2" >&2
  wait "$1"
}

# setup_beside_build TARGET: on a fresh machine, apt needs minutes, and uses at most one processor.
# The caller builds again, which reports a failure, and adds the tests that need the new packages.
setup_beside_build() {
  if has_apt && [[ -n $(missing_packages "${test_packages[@]:?}") ]]; then
    install_missing "${build_packages[@]:?}" catch2 librapidcheck-dev
    # Unlike a background job, both sides of a pipeline end at Ctrl-C, and sudo can prompt.
    # shellcheck disable=SC2260
    command_setup >&2 | build_tests release "$1" || true
  fi
  command_setup
}

test_quickly() {
  setup_beside_build cpp_tests
  must "the release build" "$root/build/release.log" build_tests release cpp_tests || return 0
  run_ctest release 50 -L '^(unit|simulation|fuzz|tidy)$'
}

test_everything() {
  local lint_log=$root/build/lint.log linter
  setup_beside_build all
  must "the release build" "$root/build/release.log" build_tests release all || return 0
  in_idle_time "$lint_log" run_linters
  linter=$!
  # A background job ignores Ctrl-C.
  # shellcheck disable=SC2064
  trap "pkill -TERM -P $linter; exit 130" INT TERM
  run_ctest release 50 -E "$long_tests"
  must lint "$lint_log" await "$linter" "$lint_log" && passed=$((passed + 1))
  trap - INT TERM
}

command_long_test() {
  (($# <= 1)) || die "usage: ./dev long-test [PATTERN]"
  command_setup
  if must "the release build" "$root/build/release.log" \
    build_tests release all bench_programs cpp_driver; then
    run_ctest release 100 -R "${1:-$long_tests}"
  fi
  report_results
}

# Prints the closing report, and fails unless tests ran and none failed.
report_results() {
  if ((${#failures[@]} > 0)); then
    printf '%s\n' '' "${failures[@]}" ''
  fi
  printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped"
  ((failed == 0 && passed > 0))
}
