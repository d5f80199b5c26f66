cmake_minimum_required(VERSION 4.4)
project(discovery VERSION 0.9.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  find_package(nlohmann_json REQUIRED)
  enable_testing()
endif()

# gateway.dns reads the same znodes.
add_library(discovery_znodes INTERFACE)
target_include_directories(discovery_znodes INTERFACE "${CMAKE_CURRENT_SOURCE_DIR}/include")
target_link_libraries(discovery_znodes INTERFACE nlohmann_json::nlohmann_json)

troupe_publish_schema(discovery.capnp schema)
troupe_add_plugin(
  discovery
  DEFAULT_COMPONENT "services: { type: recipe.discovery, mount: /troupe/services }"
  SOURCES component.cpp deregistrations.cpp health_checker.cpp idle_services.cpp instance.cpp
          methods.cpp service_cache.cpp service_store.cpp upkeep.cpp
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${schema}"
  STRUCTS_NAMESPACE troupe::services
  CONSOLE_PAGE console/page.ts
  LIBRARIES discovery_znodes
  COMMAND_NAMES service
  COMMANDS commands/service_commands.cpp
  TESTS test/deregistrations_test.cpp test/discovery_test.cpp test/pauses_test.cpp
        test/probe_turns_test.cpp test/fuzz/instance_fuzz.cpp)

install(FILES core/picker.hpp include/troupe/discovery/znodes.hpp
        DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/troupe/discovery" COMPONENT development)

if(TROUPE_FUZZ)
  add_executable(fuzz_instance test/fuzz/instance_fuzz.cpp instance.cpp)
  target_include_directories(fuzz_instance PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
  target_link_libraries(fuzz_instance PRIVATE Troupe::client discovery_znodes)
  target_link_options(fuzz_instance PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzz_programs fuzz_instance)
endif()
