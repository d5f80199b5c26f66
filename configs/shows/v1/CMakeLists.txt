cmake_minimum_required(VERSION 4.4)
project(shows VERSION 1.0.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin)
  find_package(Troupe 0.9 REQUIRED)
endif()

troupe_add_plugin(shows SOURCES shows.cpp SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" shows.capnp)
