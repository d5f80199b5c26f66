# Ensembles of real processes under load, and what befalls them. The short form takes about a minute;
# TROUPE_ROBUSTNESS_ROUNDS=N repeats every fault N times.

if(NOT TARGET troupe_program)
  message(STATUS "test/robustness: the program is not built, its tests are left out")
  return()
endif()

# Adds ctest entry robustness:NAME that runs test_NAME.py.
function(troupe_robustness_test name timeout_s)
  add_test(NAME "robustness:${name}"
           COMMAND /usr/bin/python3 -W ignore -B "${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py"
           WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}")
  set(environment "TROUPE_PROGRAM=$<TARGET_FILE:troupe_program>" "PYTHONDONTWRITEBYTECODE=1"
                  "TROUPE_SUITE=robustness:${name}")
  if(TARGET troupe_bench)
    list(APPEND environment "TROUPE_BENCH_PROGRAM=$<TARGET_FILE:troupe_bench>")
  endif()
  # Several servers, and limits of time between them.
  set_tests_properties(
    "robustness:${name}"
    PROPERTIES LABELS robustness TIMEOUT ${timeout_s} RUN_SERIAL TRUE SKIP_RETURN_CODE 77
               ENVIRONMENT "${environment}")
endfunction()

troupe_robustness_test(history 60)
troupe_robustness_test(processes 3600)
troupe_robustness_test(partitions 3600)
troupe_robustness_test(stale_sync 3600)
troupe_robustness_test(disks 3600)
troupe_robustness_test(clients 3600)
troupe_robustness_test(failover 3600)
troupe_robustness_test(load_generator 3600)
if(TARGET plugin_scheduler)
  troupe_robustness_test(kubernetes 180)
  troupe_robustness_test(isolation 240)
endif()
