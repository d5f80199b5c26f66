# The pure parts of SASL logins, super users and required authentication.

add_executable(sasl_security_tests sasl_test.cpp)
target_link_libraries(sasl_security_tests PRIVATE test_common troupe_cli)
target_compile_options(sasl_security_tests PRIVATE ${TROUPE_TEST_OPTIONS})
add_dependencies(cpp_tests sasl_security_tests)
_troupe_add_cases(sasl_security_tests "sasl:" unit)
