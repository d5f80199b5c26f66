cmake_minimum_required(VERSION 4.4)
project(seats VERSION 0.1.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  enable_testing()
endif()
find_package(nlohmann_json 3 REQUIRED)

troupe_add_plugin(
  seats
  SOURCES seats.cpp seats_type.cpp
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" seats.capnp
  LIBRARIES nlohmann_json::nlohmann_json
  TESTS test/seats_test.cpp)

if(TARGET plugin_seats_tests AND TARGET plugin_scheduler) # The tests load these two plugins.
  add_dependencies(plugin_seats_tests plugin_queue plugin_scheduler)
endif()
