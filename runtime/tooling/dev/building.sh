# shellcheck shell=bash
# Part of ./dev: configures and builds the presets.
: "${root:?}" "${jobs:?}" "${huge_pages:?}" "${build_packages[@]:?}"

# install_for_build [PACKAGE...]: installs the build's packages and these. apt cannot supply the
# compiler or CMake, so it installs nothing while one of them is too old.
install_for_build() {
  local tools=(cmake)
  [[ -n ${CXX:-} ]] || tools+=(g++)
  require_tools "${tools[@]}"
  install_missing "${build_packages[@]}" "$@"
}

# configure PRESET [CMAKE_OPTION...]
configure() {
  local preset=$1 log=$root/build/$1.log
  shift
  # Without CI, the option keeps its value, because a change compiles everything again.
  # The presets with sanitizers would only repeat the warnings of these two.
  if [[ ${CI:-false} != false && ($preset == release || $preset == gcc) ]]; then
    set -- -DTROUPE_WERROR=ON "$@"
  fi
  # A first build is a quick one. Commands that ship or measure the program turn that off for good.
  if [[ $preset == release && ! -f $root/build/release/CMakeCache.txt ]]; then
    set -- -DTROUPE_QUICK_BUILD=ON "$@"
    # CI runs every simulation, which gains more from -O1 than the compiler loses.
    [[ ${CI:-false} == false ]] || set -- -DTROUPE_QUICK_LEVEL=1 "$@"
  fi
  mkdir -p "$root/build"
  if ! (cd "$root" && cmake --preset "$preset" "$@") >"$log" 2>&1; then
    cat "$log" >&2
    say "dev: cannot configure preset $preset (output above, also in $log)"
    return 1
  fi
  # clangd looks for this file in the folder `build`.
  [[ $preset != release ]] || /usr/bin/python3 -B "$root/test/lint/editor_database.py" "$root" \
    "$root/build/release" "$root/build/compile_commands.json"
}

# build_preset PRESET [TARGET...]
build_preset() {
  local preset=$1 build=$root/build/$1 targets=() tuning=("$huge_pages") allocator
  shift
  if (($# > 0)); then
    targets=(--target "$@")
  fi
  # Compilers are faster with mimalloc. The other presets run sanitized programs, which reject it.
  allocator=$(c++ -print-file-name=libmimalloc.so 2>/dev/null) || true
  if [[ $preset == release && $allocator == /* ]]; then
    local source=$root/runtime/tooling/dev/huge_pages.c
    [[ $build/huge_pages.so -nt $source ]] || c++ -x c -shared -fPIC -o "$build/huge_pages.so" "$source"
    # LD_PRELOAD cannot name a path with a space or a colon.
    [[ $build == *[\ :]* ]] || allocator=$build/huge_pages.so:$allocator
    tuning+=("LD_PRELOAD=$allocator")
  fi
  # The other presets are built rarely and unattended, so one run reports all their errors.
  local max_failures=0
  [[ $preset != release ]] || max_failures=1
  say "build: preset $preset, $jobs parallel jobs"
  # A dry run of build.ninja itself stops at the step that may regenerate that file.
  echo 'include build.ninja' >"$build/plan.ninja"
  NINJA_STATUS='[%f/%t] ' cmake --build "$build" "${targets[@]}" -- -n -f plan.ninja \
    >"$build/plan.txt" 2>&1 || true
  env "${tuning[@]}" NINJA_STATUS='[%f/%t] ' \
    cmake --build "$build" --parallel "$jobs" "${targets[@]}" -- -k "$max_failures" 2>&1 |
    tee -a "$build.log" |
    /usr/bin/python3 -B "$root/runtime/tooling/dev/build_progress.py" "$build" "$build/plan.txt"
}

# build_program TARGET...: what a user of Troupe needs, and no test.
build_program() {
  install_for_build
  configure release
  build_preset release "$@"
}

# Builds what is installed, with full optimisation.
build_installed_files() {
  install_for_build
  configure release -DTROUPE_QUICK_BUILD=OFF
  build_preset release installed_files
}

# Prints the headers that the build generates, which an editor needs for the tests too.
generated_headers() {
  ninja -C "$root/build/release" -t targets rule CUSTOM_COMMAND | grep -E '^[^/].*\.(h|hpp)$'
}

command_build() {
  local preset=release targets
  if [[ ${1:-} =~ ^(release|dev|tsan|fuzz)$ ]]; then
    preset=$1
    shift
  fi
  [[ " $*" != *" -"* ]] || die "usage: ./dev build [release | dev | tsan | fuzz] [TARGET...]"
  targets=("$@")
  if [[ $preset == fuzz ]]; then
    install_for_build "${fuzz_packages[@]:?}"
    configure fuzz
  else
    install_for_build "${cpp_test_packages[@]:?}"
    # Without apt, Troupe itself must build although the libraries of the tests may be missing.
    if has_apt || provides '<rapidcheck.h>'; then
      configure "$preset" -DTROUPE_TESTS=ON
    else
      configure "$preset"
    fi
  fi
  if [[ $preset == release ]] && (($# == 0)); then
    mapfile -t targets < <(generated_headers)
    targets+=(installed_files)
  fi
  build_preset "$preset" "${targets[@]}"
}
