# The Debian packages, made from this build and installed, beside and never in the system that the
# tests run on.

if(NOT TARGET troupe_program OR TROUPE_SANITIZE)
  return()
endif()
add_test(NAME package:install
         COMMAND /usr/bin/python3 -W ignore -B "${CMAKE_CURRENT_SOURCE_DIR}/test_package.py"
                 "${CMAKE_BINARY_DIR}"
         WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}")
set_tests_properties(
  package:install PROPERTIES LABELS package TIMEOUT 600 SKIP_RETURN_CODE 77
                             ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1;TROUPE_SUITE=package:install")
