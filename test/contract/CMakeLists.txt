# The recipe contract, on the shipped recipes and on a recipe with planted faults.

add_executable(contract_tests faulty_recipe_test.cpp shipped_recipes_test.cpp)
_troupe_embed_schemas(contract_tests "${TROUPE_SCHEMA_DIR}/recipe.capnp" faulty.capnp)
target_link_libraries(contract_tests PRIVATE test_common)
target_compile_options(contract_tests PRIVATE ${TROUPE_TEST_OPTIONS})
if(NOT TROUPE_TEST_OBJECTS)
  add_dependencies(contract_tests program_and_plugins)
endif()
add_dependencies(cpp_tests contract_tests)
_troupe_add_cases(contract_tests "contract:" unit)
