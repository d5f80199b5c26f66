# The web console in headless Chromium. Every test_NAME.py becomes the ctest entry console:NAME.

if(NOT TARGET troupe_program OR NOT TARGET plugin_scheduler)
  return()
endif()

file(GLOB scripts CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/test_*.py")
foreach(script IN LISTS scripts)
  string(REGEX REPLACE ".*/test_(.*)\\.py$" "console:\\1" name "${script}")
  add_test(NAME "${name}" COMMAND /usr/bin/python3 -W ignore -B "${script}")
  set(environment "TROUPE_PROGRAM=$<TARGET_FILE:troupe_program>" "TROUPE_SUITE=${name}")
  set_tests_properties("${name}" PROPERTIES LABELS console TIMEOUT 300 SKIP_RETURN_CODE 77
                                            ENVIRONMENT "${environment}")
endforeach()
