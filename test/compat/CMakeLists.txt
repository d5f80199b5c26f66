# Compatibility with earlier releases, whose data, files and sample sources are in test/frozen.

# A sanitized build accepts neither an unsanitized plugin nor a preloaded clock.
if(NOT TARGET troupe_program OR TROUPE_SANITIZE)
  return()
endif()

# Adds ctest entry compat:NAME, which runs test_NAME.py.
function(troupe_compat_test name timeout_s)
  add_test(NAME "compat:${name}"
           COMMAND /usr/bin/python3 -W ignore -B "${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py")
  set(environment "TROUPE_PROGRAM=$<TARGET_FILE:troupe_program>" "TROUPE_BUILD=${CMAKE_BINARY_DIR}"
                  "TROUPE_SUITE=compat:${name}")
  if(NOT TARGET plugin_scheduler)
    list(APPEND environment "TROUPE_WITHOUT_SCHEDULER=1")
  endif()
  set_tests_properties("compat:${name}" PROPERTIES LABELS compat TIMEOUT ${timeout_s}
                                                   SKIP_RETURN_CODE 77 ENVIRONMENT "${environment}")
endfunction()

troupe_compat_test(installed_api 300)
if(TARGET plugin_scheduler)
  troupe_compat_test(stored_state 120)
  troupe_compat_test(stored_recipes 180)
endif()
