# The parsers of ZooKeeper's configuration. conformance:zoo_cfg tests the translation as a whole.

add_executable(zoo_cfg_tests parsers_test.cpp "${PROJECT_SOURCE_DIR}/test/fuzz/targets/zoo_cfg.cpp")
target_link_libraries(zoo_cfg_tests PRIVATE test_common troupe_zoo_cfg)
target_compile_options(zoo_cfg_tests PRIVATE ${TROUPE_TEST_OPTIONS})
target_compile_definitions(
  zoo_cfg_tests PRIVATE "ZOO_CFG_CORPUS=\"${PROJECT_SOURCE_DIR}/test/fuzz/corpus/zoo_cfg\"")
add_dependencies(cpp_tests zoo_cfg_tests)
_troupe_add_cases(zoo_cfg_tests "zoo_cfg:" unit)
