# Real clients against the real program, and the same script against a real ZooKeeper. Each test is
# a Python program that starts what it needs on free loopback ports and stops it again.

if(NOT TARGET troupe_program)
  message(STATUS "test/conformance: the program is not built, its tests are left out")
  return()
endif()

# The C client's tests are a C program: its header is no C++.
find_library(ZOOKEEPER_CLIENT_LIBRARY zookeeper_mt)
find_path(ZOOKEEPER_CLIENT_INCLUDE zookeeper/zookeeper.h)
include(CheckLanguage)
check_language(C)
if(ZOOKEEPER_CLIENT_LIBRARY AND ZOOKEEPER_CLIENT_INCLUDE AND CMAKE_C_COMPILER)
  enable_language(C)
  find_package(Threads REQUIRED)
  add_executable(c_client c_client.c)
  set_target_properties(c_client PROPERTIES C_STANDARD 11)
  # The client library's callbacks take their context as const void*, whatever it was.
  target_compile_options(c_client PRIVATE -Wno-cast-qual)
  target_include_directories(c_client SYSTEM PRIVATE "${ZOOKEEPER_CLIENT_INCLUDE}")
  target_link_libraries(c_client PRIVATE "${ZOOKEEPER_CLIENT_LIBRARY}" Threads::Threads)
endif()

# The Go client's tests are a Go program, built from Debian's sources alone.
find_program(GO_PROGRAM go)
find_path(GO_CLIENT_SOURCES src/github.com/samuel/go-zookeeper/zk/conn.go PATHS /usr/share/gocode)
if(GO_PROGRAM AND GO_CLIENT_SOURCES)
  set(go_client "${CMAKE_CURRENT_BINARY_DIR}/go_client")
  add_custom_command(
    OUTPUT "${go_client}"
    COMMAND "${CMAKE_COMMAND}" -E env GO111MODULE=off "GOPATH=${GO_CLIENT_SOURCES}" GOFLAGS=
            "GOCACHE=${CMAKE_CURRENT_BINARY_DIR}/go-cache" "${GO_PROGRAM}" test -c -o "${go_client}"
            "${CMAKE_CURRENT_SOURCE_DIR}/go_client_test.go"
    DEPENDS go_client_test.go
    COMMENT "Building the Go client's tests"
    VERBATIM)
  add_custom_target(go_client_program ALL DEPENDS "${go_client}")
endif()

add_executable(native_client native_client.cpp)
target_link_libraries(native_client PRIVATE Troupe::troupe)

if(TARGET plugin_scheduler)
  add_subdirectory("${PROJECT_SOURCE_DIR}/configs/parcels" "${CMAKE_CURRENT_BINARY_DIR}/parcels")
endif()
add_subdirectory("${PROJECT_SOURCE_DIR}/configs/mixed-lock" "${CMAKE_CURRENT_BINARY_DIR}/mixed-lock")

# Adds ctest entry conformance:NAME that runs SCRIPT with the rest as its arguments.
function(troupe_conformance_test name script timeout_s)
  add_test(NAME "conformance:${name}"
           COMMAND /usr/bin/python3 -W ignore -B "${CMAKE_CURRENT_SOURCE_DIR}/${script}" ${ARGN}
           WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}")
  set(environment "TROUPE_PROGRAM=$<TARGET_FILE:troupe_program>" "PYTHONDONTWRITEBYTECODE=1"
                  "NATIVE_CLIENT_PROGRAM=$<TARGET_FILE:native_client>"
                  "HANGING_PLUGIN=$<TARGET_FILE:toy_plugin_hanging>"
                  "TROUPE_SUITE=conformance:${name}"
                  "NATIVE_TURNS_PROGRAM=$<TARGET_FILE:native_turns>")
  if(TARGET plugin_scheduler)
    list(APPEND environment "PARCELS_PROGRAM=$<TARGET_FILE:parcels>")
  else()
    list(APPEND environment "TROUPE_WITHOUT_SCHEDULER=1")
  endif()
  if(TARGET c_client)
    list(APPEND environment "C_CLIENT_PROGRAM=$<TARGET_FILE:c_client>")
  endif()
  if(TARGET go_client_program)
    list(APPEND environment "GO_CLIENT_PROGRAM=${go_client}")
  endif()
  set_tests_properties("conformance:${name}" PROPERTIES LABELS conformance TIMEOUT ${timeout_s}
                                                        SKIP_RETURN_CODE 77
                                                        ENVIRONMENT "${environment}")
endfunction()

troupe_conformance_test(back_to_back back_to_back.py 300 --left zookeeper --right troupe)
troupe_conformance_test(native test_native.py 180)
troupe_conformance_test(shell test_shell.py 120)
troupe_conformance_test(shell_lock test_shell_lock.py 120)
troupe_conformance_test(suspend test_suspend.py 120)
troupe_conformance_test(shell_multi test_shell_multi.py 120)
troupe_conformance_test(typed_shell test_typed_shell.py 120)
troupe_conformance_test(typed_deployment test_typed_deployment.py 60)
troupe_conformance_test(addresses test_addresses.py 120)
troupe_conformance_test(unsupported test_unsupported.py 60)
troupe_conformance_test(service_status test_service_status.py 120)
troupe_conformance_test(debugging test_debugging.py 60)
troupe_conformance_test(rules test_rules.py 120)
troupe_conformance_test(kazoo_basic test_kazoo_basic.py 180)
troupe_conformance_test(kazoo_recipes test_kazoo_recipes.py 240)
troupe_conformance_test(kazoo_watchers test_kazoo_watchers.py 240)
troupe_conformance_test(locks test_locks.py 120)
troupe_conformance_test(mixed_locks test_mixed_locks.py 180)
troupe_conformance_test(mixed_http_locks test_mixed_http_locks.py 180)
troupe_conformance_test(java_shell test_java_shell.py 180)
troupe_conformance_test(four_letter_words test_four_letter_words.py 120)
troupe_conformance_test(http test_http.py 120)
troupe_conformance_test(http_metrics test_http_metrics.py 120)
troupe_conformance_test(http_commands test_http_commands.py 180)
troupe_conformance_test(zookeeper_alerts test_zookeeper_alerts.py 120)
troupe_conformance_test(http_faults test_http_faults.py 180)
troupe_conformance_test(http_api test_http_api.py 180)
troupe_conformance_test(http_api_ensemble test_http_api_ensemble.py 180)
troupe_conformance_test(kill9 test_kill9.py 300)
troupe_conformance_test(failing_disk test_failing_disk.py 180)
troupe_conformance_test(bad_input test_bad_input.py 240)
troupe_conformance_test(failed_recipe test_failed_recipe.py 120)
troupe_conformance_test(plugin_options test_plugin_options.py 60)
troupe_conformance_test(hostile_bytes test_hostile_bytes.py 120)
troupe_conformance_test(hostile_pace test_hostile_pace.py 120)
troupe_conformance_test(hostile_floods test_hostile_floods.py 120)
troupe_conformance_test(many_children test_many_children.py 120)
troupe_conformance_test(paged_listing test_paged_listing.py 60)
troupe_conformance_test(configs test_configs.py 180)
troupe_conformance_test(ensemble test_ensemble.py 240)
troupe_conformance_test(ensemble_configs test_ensemble_configs.py 240)
troupe_conformance_test(run_ensemble test_run_ensemble.py 120)
troupe_conformance_test(ensemble_history test_ensemble_history.py 240)
troupe_conformance_test(foreign_member test_foreign_member.py 240)
troupe_conformance_test(rolling_upgrade test_rolling_upgrade.py 240)
troupe_conformance_test(leaderless test_leaderless.py 120)
troupe_conformance_test(slow_writes test_slow_writes.py 120)
troupe_conformance_test(tree_limit test_tree_limit.py 180)
troupe_conformance_test(damaged_member test_damaged_member.py 240)
troupe_conformance_test(lost_log_end test_lost_log_end.py 120)
troupe_conformance_test(directory_in_use test_directory_in_use.py 120)
troupe_conformance_test(restore test_restore.py 120)
troupe_conformance_test(foreign_files test_foreign_files.py 60)
troupe_conformance_test(load_balancing test_load_balancing.py 180)
troupe_conformance_test(ensemble_plugins test_ensemble_plugins.py 120)
troupe_conformance_test(ensemble_members test_ensemble_members.py 120)
troupe_conformance_test(plugin_commands test_plugin_commands.py 60)
troupe_conformance_test(call test_call.py 120)
troupe_conformance_test(queues test_queues.py 180)
troupe_conformance_test(topics test_topics.py 120)
troupe_conformance_test(messaging_failover test_messaging_failover.py 240)
set_tests_properties("conformance:messaging_failover" PROPERTIES RUN_SERIAL TRUE)
troupe_conformance_test(skips test_skips.py 60)
# Several servers, and limits of time between them.
set_tests_properties("conformance:ensemble" "conformance:ensemble_configs" "conformance:run_ensemble"
                     "conformance:ensemble_history" "conformance:ensemble_plugins"
                     "conformance:ensemble_members" "conformance:native" "conformance:mixed_http_locks"
                     "conformance:mixed_locks" "conformance:damaged_member" PROPERTIES RUN_SERIAL TRUE)
# These two report a skip when a missing package kept their client from being built.
troupe_conformance_test(c_client test_c_client.py 180)
troupe_conformance_test(go_client test_go_client.py 120)
set_tests_properties("conformance:go_client" PROPERTIES RUN_SERIAL TRUE)
if(TARGET plugin_scheduler)
  troupe_conformance_test(parcels test_parcels.py 120)
  troupe_conformance_test(http_api_recipes test_http_api_recipes.py 180)
  troupe_conformance_test(inbox test_inbox.py 180)
  troupe_conformance_test(crowded_locks test_crowded_locks.py 60)
  troupe_conformance_test(disclosure test_disclosure.py 60)
  troupe_conformance_test(recipe_acls test_recipe_acls.py 120)
  troupe_conformance_test(worker test_worker.py 240)
  troupe_conformance_test(large_runs test_large_runs.py 240)
  troupe_conformance_test(job_commands test_job_commands.py 120)
  troupe_conformance_test(typed_jobs test_typed_jobs.py 120)
  set_tests_properties("conformance:inbox" PROPERTIES RUN_SERIAL TRUE)
  troupe_conformance_test(python_client test_python_client.py 120)
  troupe_conformance_test(python_worker test_python_worker.py 120)
  troupe_conformance_test(python_failover test_python_failover.py 180)
  troupe_conformance_test(python_install test_python_install.py 120)
  troupe_conformance_test(triggers test_triggers.py 120)
  troupe_conformance_test(http_examples test_http_examples.py 180)
  set_tests_properties("conformance:python_failover" PROPERTIES RUN_SERIAL TRUE)
endif()
