# The audit log, bearer tokens, and the warning about open ports.

add_executable(audit_tests audit_test.cpp)
target_link_libraries(audit_tests PRIVATE test_common)
target_compile_options(audit_tests PRIVATE ${TROUPE_TEST_OPTIONS})
add_dependencies(cpp_tests audit_tests)
_troupe_add_cases(audit_tests "audit:" unit)
