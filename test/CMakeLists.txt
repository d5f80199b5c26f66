# Tests: C++ ones with Catch2 (one ctest entry per case), and Python ones that start real processes
# through the package support/. README.md says what belongs in each folder.

# The suites of `./dev test`, which get the label `essential`.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS essential_suites.txt)
file(STRINGS essential_suites.txt essential_suites REGEX "^[^#]")
list(TRANSFORM essential_suites REPLACE " .*" "")

# Adds executable NAME from all sources below FOLDER, if there are any, labelled LABEL.
function(troupe_test_program name folder label)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cpp")
  if(NOT sources OR NOT TARGET troupe)
    message(STATUS "test/${folder} has no sources: ${name} is not built")
    return()
  endif()
  add_executable(${name} ${sources})
  add_dependencies(cpp_tests ${name})
  target_link_libraries(${name} PRIVATE test_common)
  target_compile_options(${name} PRIVATE ${TROUPE_TEST_OPTIONS})
  if(TARGET test_support)
    target_link_libraries(${name} PRIVATE test_support)
  endif()
  _troupe_add_cases(${name} "${label}:" ${label})
endfunction()

# Adds the Catch2 program NAME from the remaining arguments. Its entries are PREFIX:CASE.
function(troupe_small_test_program name prefix)
  add_executable(${name} ${ARGN})
  target_link_libraries(${name} PRIVATE test_common)
  target_compile_options(${name} PRIVATE ${TROUPE_TEST_OPTIONS})
  add_dependencies(cpp_tests ${name})
  _troupe_add_cases(${name} "${prefix}:" unit)
endfunction()

# For programs and plugins whose speed no test needs: they compile faster without optimisation.
function(troupe_do_not_optimise)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE ${TROUPE_UNOPTIMISED})
  endforeach()
endfunction()

# troupe_process_test(LABEL:NAME SCRIPT TIMEOUT_S [TIER TIER] [SPLIT TIER CASE...] [BUSY | SERIAL]
#                     [ARGUMENTS ...] [ENVIRONMENT ...] [NEEDS TARGET...])
#
# TIER is default, integration or long. SPLIT moves the named classes or methods to another tier, as
# the entry LABEL:NAME:TIER; all other cases stay. README.md describes the tiers.
#
# A suite needs the program, the plugins in plugins/, and each target whose file it gets. One that
# gets the build folder needs the installed files. NEEDS names further targets.
#
# BUSY is for a suite that keeps a processor busy, which every long one is taken to do. SERIAL is for
# a suite whose short timeouts a busy neighbour could exceed. The timeout is also the cost, so slow
# suites start first.
function(troupe_process_test name script timeout_s)
  cmake_parse_arguments(PARSE_ARGV 3 arg "BUSY;SERIAL" TIER "SPLIT;ARGUMENTS;ENVIRONMENT;NEEDS")
  if(NOT arg_TIER)
    set(arg_TIER default)
  endif()
  if(arg_SPLIT)
    list(POP_FRONT arg_SPLIT split_tier)
    list(JOIN arg_SPLIT " " cases)
    _troupe_process_entry("${name}" ${arg_TIER} "TROUPE_EXCEPT_CASES=${cases}")
    _troupe_process_entry("${name}:${split_tier}" ${split_tier} "TROUPE_ONLY_CASES=${cases}")
  else()
    _troupe_process_entry("${name}" ${arg_TIER})
  endif()
endfunction()

# Sets VARIABLE to the targets that the suite of the calling troupe_process_test needs.
function(_troupe_process_needs variable)
  set(words ${arg_ARGUMENTS} ${arg_ENVIRONMENT})
  string(REGEX MATCHALL "TARGET_FILE(_DIR)?:[^>]+" needs "${words}")
  list(TRANSFORM needs REPLACE ".*:" "")
  if(CMAKE_BINARY_DIR IN_LIST words OR words MATCHES "TROUPE_BUILD=")
    list(APPEND needs installed_files)
  endif()
  foreach(target program_and_plugins plugin_barrier plugin_barrier_commands plugin_queue_handler)
    if(TARGET ${target})
      list(APPEND needs ${target})
    endif()
  endforeach()
  set(${variable} ${needs} ${arg_NEEDS} PARENT_SCOPE)
endfunction()

# Adds one entry of the calling troupe_process_test. Further arguments go to its environment.
function(_troupe_process_entry name tier)
  if(NOT tier MATCHES "^(default|integration|long)$")
    message(FATAL_ERROR "${name}: unknown tier ${tier}; there are default, integration and long")
  endif()
  cmake_path(ABSOLUTE_PATH script)
  cmake_path(GET script PARENT_PATH folder)
  string(REGEX REPLACE ":.*" "" label "${name}")
  set(environment "PYTHONPATH=${PROJECT_SOURCE_DIR}/test" PYTHONDONTWRITEBYTECODE=1
                  "TROUPE_SUITE=${name}" ${TROUPE_TEST_ENVIRONMENT} ${arg_ENVIRONMENT} ${ARGN})
  _troupe_process_needs(needs)
  if(tier STREQUAL "default")
    add_dependencies(process_test_programs ${needs})
    if(name IN_LIST essential_suites)
      list(APPEND label essential)
      add_dependencies(essential_programs ${needs})
    endif()
  endif()
  list(JOIN needs " " needs)
  list(APPEND environment "TROUPE_NEEDS=${needs}") # For runtime/tooling/dev/select_tests.py.
  if(TROUPE_SANITIZE STREQUAL "thread") # A script does not look for reports in a process's log.
    list(TRANSFORM environment APPEND ":halt_on_error=1" REGEX "^TSAN_OPTIONS=")
    math(EXPR timeout_s "${timeout_s} * 5")
  endif()
  if(TARGET troupe_program)
    list(APPEND environment "TROUPE_PROGRAM=$<TARGET_FILE:troupe_program>")
  endif()
  if(NOT TARGET plugin_scheduler)
    list(APPEND environment TROUPE_WITHOUT_SCHEDULER=1)
  endif()
  add_test(NAME "${name}" COMMAND "${Python3_EXECUTABLE}" -W ignore "${script}" ${arg_ARGUMENTS}
           WORKING_DIRECTORY "${folder}")
  set_tests_properties(
    "${name}" PROPERTIES LABELS "${label};process" TIMEOUT ${timeout_s} COST ${timeout_s}
                         SKIP_RETURN_CODE 77 RUN_SERIAL ${arg_SERIAL} ENVIRONMENT "${environment}")
  if(NOT tier STREQUAL "default")
    set_property(TEST "${name}" APPEND PROPERTY LABELS ${tier})
  endif()
  if(arg_BUSY OR tier STREQUAL "long")
    set_property(TEST "${name}" PROPERTY PROCESSORS 2)
  endif()
endfunction()

if(TROUPE_FUZZ)
  add_subdirectory(fuzz)
  add_subdirectory(clients/http/json)
endif()
if(NOT TROUPE_TESTS)
  return()
endif()

add_library(tsan_kj_mutex OBJECT EXCLUDE_FROM_ALL support/tsan_kj_mutex.cpp)
add_library(tsan_caf_mailbox OBJECT EXCLUDE_FROM_ALL support/tsan_caf_mailbox.cpp)
if(TROUPE_SANITIZE STREQUAL "thread")
  target_sources(troupe_client PRIVATE $<TARGET_OBJECTS:tsan_kj_mutex>)
  target_sources(troupe PRIVATE $<TARGET_OBJECTS:tsan_caf_mailbox>)
endif()

# python3-kazoo belongs to Debian's interpreter, whatever else comes first in PATH.
set(Python3_EXECUTABLE /usr/bin/python3 CACHE FILEPATH "Interpreter of the tests' scripts")
find_package(Python3 REQUIRED COMPONENTS Interpreter)
_troupe_find_catch2()
find_package(rapidcheck REQUIRED)

# What the process suites of the default tier need, and what those of `./dev test` need.
add_custom_target(process_test_programs)
add_custom_target(essential_programs)
add_subdirectory(lint)

if(TARGET troupe)
  # Helpers that unit tests and simulations share; Debian's Catch2 brings the main function.
  file(GLOB_RECURSE support_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/support/*.cpp")
  # The libraries have these already. A second copy would call itself instead of the original.
  list(FILTER support_sources EXCLUDE REGEX "/tsan_[^/]*$")
  add_library(test_common INTERFACE)
  target_include_directories(test_common INTERFACE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(test_common INTERFACE Troupe::troupe Catch2::Catch2WithMain rapidcheck)
  target_compile_definitions(
    test_common INTERFACE "TOY_PLUGINS=\"${CMAKE_BINARY_DIR}/test/plugins/libraries\""
                          "TROUPE_PLUGINS=\"${TROUPE_PLUGIN_DIR}\"")
  if(TARGET troupe_schemas)
    target_include_directories(test_common SYSTEM INTERFACE "${CMAKE_BINARY_DIR}/schemas")
  endif()
  if(support_sources)
    add_library(test_support STATIC ${support_sources})
    target_link_libraries(test_support PUBLIC test_common)
    target_compile_options(test_support PRIVATE ${TROUPE_TEST_OPTIONS})
  endif()
endif()

add_custom_target(cpp_tests)
get_property(plugin_tests GLOBAL PROPERTY TROUPE_PLUGIN_TEST_PROGRAMS)
if(plugin_tests)
  add_dependencies(cpp_tests ${plugin_tests})
endif()
troupe_test_program(unit_tests unit unit)
target_link_libraries(unit_tests PRIVATE troupe_cli)
troupe_small_test_program(usage_tests server server/monitoring/usage_test.cpp)
if(TARGET Troupe::entities_tcp)
  troupe_small_test_program(entity_tcp_tests patterns recipes/patterns/entity_tcp_test.cpp)
  target_link_libraries(entity_tcp_tests PRIVATE Troupe::entities_tcp)
endif()
troupe_small_test_program(entity_tests patterns recipes/patterns/entities_test.cpp
                          recipes/patterns/durable_entities_test.cpp
                          recipes/patterns/slow_entities_test.cpp
                          recipes/patterns/entity_wake_test.cpp
                          recipes/patterns/entity_router_test.cpp)
target_link_libraries(entity_tests PRIVATE Troupe::entities)
target_compile_definitions(
  entity_tests PRIVATE "ENTITY_KEYS=\"${PROJECT_SOURCE_DIR}/test/frozen/entity-keys.txt\"")
if(NOT TROUPE_TEST_OBJECTS)
  add_dependencies(entity_tests plugin_group)
endif()
troupe_small_test_program(stateful_tests patterns recipes/patterns/stateful_test.cpp
                          recipes/patterns/stateful_messages_test.cpp)
target_link_libraries(stateful_tests PRIVATE Troupe::entities plugin_queue_structs)
if(NOT TROUPE_TEST_OBJECTS)
  add_dependencies(stateful_tests plugin_group plugin_queue)
endif()
# The tests of the client library's locks and of the shipped configurations load the real plugins.
if(NOT TROUPE_TEST_OBJECTS)
  add_dependencies(unit_tests program_and_plugins)
endif()
add_executable(essential_tests server/ensemble/simulated_ensemble_test.cpp)
target_link_libraries(essential_tests PRIVATE Troupe::testing Catch2::Catch2WithMain)
target_compile_options(essential_tests PRIVATE ${TROUPE_TEST_OPTIONS})
_troupe_add_cases(essential_tests "simulation:" essential)
troupe_test_program(simulation_tests simulation simulation)
target_link_libraries(simulation_tests PRIVATE troupe_cli)
if(NOT TROUPE_TEST_OBJECTS)
  add_dependencies(simulation_tests program_and_plugins)
endif()

if(NOT TROUPE_FUZZ)
  add_subdirectory(fuzz)
  add_subdirectory(clients/http/json)
endif()
foreach(folder release conformance server clients recipes bench)
  add_subdirectory(${folder})
endforeach()
include(simulation/soak.cmake)

# Only long tests and benchmarks run these programs, and they build them on demand.
foreach(target auction auction_upgraded bank_upgraded bare_answers bare_epoll bare_follower bare_kj
               native_turns parcels queue_bench)
  if(TARGET ${target})
    set_property(TARGET ${target} PROPERTY EXCLUDE_FROM_ALL ON)
  endif()
endforeach()

# For runtime/tooling/dev/select_tests.py, which reads the names of the cases from the sources.
set(listing "")
get_property(programs GLOBAL PROPERTY TROUPE_CASE_PROGRAMS)
while(programs)
  list(POP_FRONT programs program prefix label)
  get_target_property(folder ${program} SOURCE_DIR)
  get_target_property(sources ${program} SOURCES)
  string(APPEND listing "${program};${prefix};${label};${folder};${sources}\n")
endwhile()
file(WRITE "${PROJECT_BINARY_DIR}/test_programs.txt" "${listing}")
