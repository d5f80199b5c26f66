cmake_minimum_required(VERSION 4.4)
project(dns VERSION 0.9.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  find_package(nlohmann_json REQUIRED)
  enable_testing()
endif()

# An installed Troupe has the header of the discovery plugin beside its own.
set(discovery_headers nlohmann_json::nlohmann_json)
if(TARGET discovery_znodes)
  set(discovery_headers discovery_znodes)
endif()

if(TARGET Troupe::server)
  _troupe_require_module(dns LDNS ldns libldns-dev)
endif()

troupe_add_plugin(
  dns
  SOURCES component.cpp dns_actor.cpp dns_message.cpp endpoints.cpp host_cache.cpp udp_server.cpp
  LIBRARIES PkgConfig::LDNS ${discovery_headers}
  TESTS test/dns_test.cpp test/host_cache_test.cpp)
