# The typed recipe SDK, on a recipe that uses each of its facilities.

add_executable(sdk_tests mailbox.cpp mailbox_test.cpp)
troupe_add_schemas(sdk_tests PRIVATE "${TROUPE_SCHEMA_DIR}/recipe.capnp" mailbox.capnp)
target_link_libraries(sdk_tests PRIVATE test_common)
target_compile_options(sdk_tests PRIVATE ${TROUPE_TEST_OPTIONS})
add_dependencies(cpp_tests sdk_tests)
_troupe_add_cases(sdk_tests "sdk:" unit)
