# The JSON mapping of recipes, on a schema with every kind of field. With TROUPE_FUZZ the target is
# the libFuzzer program fuzz_recipe_json; otherwise the tests run it over its corpus.

if(TROUPE_FUZZ)
  set(program fuzz_recipe_json)
  add_executable(${program} fuzz_target.cpp)
  target_link_libraries(${program} PRIVATE Troupe::server)
  target_include_directories(${program} PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_options(${program} PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzz_programs ${program})
else()
  set(program json_tests)
  troupe_small_test_program(${program} json evolution_test.cpp fuzz_target.cpp mapping_test.cpp)
endif()
_troupe_embed_schemas(${program} evolution.capnp sample.capnp)
