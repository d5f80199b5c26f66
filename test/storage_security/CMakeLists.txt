# Encryption at rest and compression: the files, and whole ensembles under faults.

add_executable(storage_security_tests files_test.cpp matrix_test.cpp)
target_link_libraries(storage_security_tests PRIVATE test_common)
target_compile_options(storage_security_tests PRIVATE ${TROUPE_TEST_OPTIONS})
add_dependencies(cpp_tests storage_security_tests)
_troupe_add_cases(storage_security_tests "storage_security:" unit)
