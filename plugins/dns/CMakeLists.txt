cmake_minimum_required(VERSION 3.25)
project(dns VERSION 0.3.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.3 REQUIRED)
  find_package(nlohmann_json REQUIRED)
  enable_testing()
endif()

find_package(PkgConfig REQUIRED)
pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns)

troupe_add_plugin(
  dns
  SOURCES component.cpp dns_actor.cpp dns_message.cpp endpoints.cpp
  LIBRARIES PkgConfig::LDNS nlohmann_json::nlohmann_json
  TESTS test/dns_test.cpp)
