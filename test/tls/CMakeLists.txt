# TLS: the engine, the listener, and a simulated ensemble that uses TLS on every link.

add_executable(tls_tests engine_test.cpp ensemble_test.cpp)
target_link_libraries(tls_tests PRIVATE test_common)
target_compile_options(tls_tests PRIVATE ${TROUPE_TEST_OPTIONS})
add_dependencies(cpp_tests tls_tests)
_troupe_add_cases(tls_tests "tls:" unit)
