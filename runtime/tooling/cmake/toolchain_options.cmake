# How everything is compiled: language, optimisation, warnings, sanitizers, linker.

include(TroupeCompiler)
_troupe_check_compiler(compiler_problem)
if(compiler_problem)
  message(FATAL_ERROR "${compiler_problem}")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_BUILD_RPATH_USE_ORIGIN ON)
# Nobody needs inline functions and templates by name from another library. Half of the symbols are
# such, and tables that the loader reads count as memory of every process.
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)

# A parent project chooses the build type and its flags.
if(PROJECT_IS_TOP_LEVEL)
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release CACHE STRING "Release or Debug" FORCE)
  endif()
  # -g1 keeps function names and lines in backtraces at a fraction of the build's size.
  set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1 -DNDEBUG")
  if(TROUPE_QUICK_BUILD)
    set(CMAKE_CXX_FLAGS_RELEASE "-O${TROUPE_QUICK_LEVEL} -g0 -DNDEBUG")
  elseif(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    # Debian 12's valgrind, which counts the benchmark's instructions, cannot read clang's DWARF 5.
    string(APPEND CMAKE_CXX_FLAGS_RELEASE " -fdebug-default-version=4")
  endif()
  # -Og compiles a fifth faster than -O1, and this build is the longest part of all tests.
  set(CMAKE_CXX_FLAGS_DEBUG "-Og -g1 -fno-omit-frame-pointer")
endif()

# libstdc++ would otherwise turn its assertions on in unoptimised code, which compiles more slowly.
add_compile_definitions(_GLIBCXX_NO_ASSERTIONS)

# Members on different processors must compute the same results. Unlike x86-64, the others have an
# unsigned char, and fuse a multiplication and an addition, which rounds differently.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()

# Not -Wnon-virtual-dtor and -Woverloaded-virtual: every implementation of a KJ or Cap'n Proto
# interface trips over them. (-Wall has -Wdelete-non-virtual-dtor, which finds the real mistake.)
add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wcast-qual -Wvla -Wformat=2
                    "$<$<COMPILE_LANGUAGE:CXX>:-Wextra-semi;-Wno-overloaded-virtual>")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-Wduplicated-cond -Wduplicated-branches -Wlogical-op)
  # GCC reports these wrongly inside what it inlines: -Warray-bounds in every kj::Promise::then, the
  # others in variants and under sanitizers.
  add_compile_options(-Wno-array-bounds -Wno-maybe-uninitialized -Wno-error=stringop-overflow
                      -Wno-error=stringop-overread -Wno-error=free-nonheap-object)
  # GCC reports loops over Cap'n Proto's lists, which hold their parent by value.
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-Wno-dangling-reference>)
else()
  # KJ's logging macros rely on it.
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-Wno-gnu-zero-variadic-macro-arguments>)
  # Otherwise ccache cannot reuse a precompiled header.
  add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:SHELL:-Xclang -fno-pch-timestamp>")
endif()
# GCC collects its garbage from 128 MB on. Starting at 1 GB saves a sixth of the compile time, and
# needs about as much more memory.
if(PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(--param=ggc-min-heapsize=1048576)
endif()
if(TROUPE_WERROR)
  add_compile_options(-Werror)
endif()

if(TROUPE_SANITIZE)
  # A null pointer that is really used ends in AddressSanitizer's report.
  add_compile_options("-fsanitize=${TROUPE_SANITIZE}" -fno-sanitize-recover=all
                      -fno-sanitize=null)
  # These checks instrument every use of a pointer and take a quarter of the compile time.
  # AddressSanitizer still reports an access outside of an allocation.
  add_compile_options(-fno-sanitize=alignment,object-size,pointer-overflow,vptr)
  add_link_options("-fsanitize=${TROUPE_SANITIZE}")
endif()
# Makes an undefined symbol an error in a library. clang leaves its sanitizers to the program.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU"
   OR (PROJECT_IS_TOP_LEVEL AND NOT TROUPE_SANITIZE AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize="))
  set(TROUPE_REQUIRE_SYMBOLS LINKER:-z,defs)
endif()
# Every linked library slows the start of a command.
if(PROJECT_IS_TOP_LEVEL AND NOT TROUPE_SANITIZE)
  add_link_options(LINKER:--as-needed)
endif()
if(TROUPE_TEST_OBJECTS)
  # Inline code of abseil and KJ, and the fingerprint of plugins, must be those of the other build.
  add_compile_options(-U__SANITIZE_ADDRESS__ -U__has_feature -Wno-builtin-macro-redefined -DNDEBUG)
endif()

# For code whose speed does not matter. GCC is quicker with -Og than with -O0, which emits every
# inline function.
set(TROUPE_UNOPTIMISED $<$<CONFIG:Release>:-O0> $<$<CONFIG:Release>:-g0>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(TROUPE_UNOPTIMISED $<$<CONFIG:Release>:-Og> $<$<CONFIG:Release>:-g0>)
  if(CMAKE_CXX_FLAGS_RELEASE MATCHES "^-Og -g0") # All code then shares one precompiled header.
    set(TROUPE_UNOPTIMISED "")
  endif()
endif()

# Sanitizers watch the program and the plugins. The sources of their tests compile twice as fast
# without; only ThreadSanitizer must see everything. The macro says that there is an
# AddressSanitizer nevertheless: abseil's containers have another layout then. Catch2 reports the
# line of a failure without debug information.
set(TROUPE_TEST_OPTIONS ${TROUPE_UNOPTIMISED})
if(TROUPE_SANITIZE MATCHES "address" AND NOT TROUPE_TEST_OBJECTS)
  set(TROUPE_TEST_OPTIONS -fno-sanitize=all -D__SANITIZE_ADDRESS__=1 -g0)
endif()

# For code off the path of a request, which runs at start-up or once per command.
set(TROUPE_COLD_CODE_OPTIONS $<$<CONFIG:Release>:-O1>)
if(TROUPE_QUICK_BUILD)
  set(TROUPE_COLD_CODE_OPTIONS ${TROUPE_UNOPTIMISED})
endif()

# What tests run with. One variable only: _troupe_add_cases takes no list here.
if(TROUPE_SANITIZE STREQUAL "thread")
  set(TROUPE_TEST_ENVIRONMENT
      "TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/test/support/tsan.supp")
  # The list of reported addresses is searched linearly, and CAF's suppressed reports fill it.
  string(APPEND TROUPE_TEST_ENVIRONMENT ":suppress_equal_addresses=0")
else()
  set(TROUPE_TEST_ENVIRONMENT "UBSAN_OPTIONS=print_stacktrace=1")
endif()

# ccache needs these settings for precompiled headers. CCACHE_DISABLE=1 turns it off.
# A build folder searches only once, because a new launcher compiles everything again.
if(NOT DEFINED TROUPE_CCACHE)
  find_program(TROUPE_CCACHE ccache)
endif()
if(TROUPE_CCACHE AND PROJECT_IS_TOP_LEVEL AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_DEPEND=1
                                  "${TROUPE_CCACHE}")
endif()

find_program(TROUPE_MOLD mold)
find_program(TROUPE_LLD ld.lld)
# Debian 13's mold cannot read a linker script that GCC 16 adds to every program.
if(TROUPE_MOLD AND NOT CMAKE_CROSSCOMPILING)
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=mold TROUPE_MOLD_WORKS)
endif()
if(CMAKE_CROSSCOMPILING)
  # The toolchain file chooses the linker.
elseif(TROUPE_MOLD_WORKS)
  set(CMAKE_LINKER_TYPE MOLD)
elseif(TROUPE_LLD)
  set(CMAKE_LINKER_TYPE LLD)
else()
  # Some builds of GNU ld write an RPATH by default, which LD_LIBRARY_PATH cannot override.
  add_link_options(LINKER:--enable-new-dtags)
endif()
