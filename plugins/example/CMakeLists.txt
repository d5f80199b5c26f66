cmake_minimum_required(VERSION 4.4)
project(barrier VERSION 0.1.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.1 REQUIRED)
  enable_testing()
  set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
  # The first build takes a little longer, and each edit of a handler less than half the time.
  set(TROUPE_PLUGIN_PCH <troupe/sdk/typed_recipe.hpp>)
endif()

troupe_add_plugin(
  barrier
  SOURCES barrier.cpp barrier_type.cpp
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" barrier.capnp
  TESTS test/barrier_test.cpp)

add_executable(meet client/meet.cpp)
target_link_libraries(meet PRIVATE plugin_barrier_structs)
