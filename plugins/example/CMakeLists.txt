cmake_minimum_required(VERSION 4.4)
project(barrier VERSION 0.1.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.1 REQUIRED)
  enable_testing()
endif()

troupe_add_plugin(
  barrier
  SOURCES barrier.cpp barrier_type.cpp
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" barrier.capnp
  TESTS test/barrier_test.cpp)

if(PROJECT_IS_TOP_LEVEL) # The first build takes longer, and each edit of a handler less than half.
  target_precompile_headers(plugin_barrier_code PRIVATE <troupe/sdk/typed_recipe.hpp>)
endif()

add_executable(meet client/meet.cpp)
target_link_libraries(meet PRIVATE plugin_barrier_structs)
