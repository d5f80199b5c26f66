cmake_minimum_required(VERSION 4.4)
project(sync VERSION 0.9.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  find_package(nlohmann_json REQUIRED)
  enable_testing()
endif()

troupe_publish_schema(sync.capnp schema)
troupe_add_plugin(
  sync
  DEFAULT_COMPONENT "sync: { type: recipe.sync, mount: /troupe/sync }"
  SOURCES component.cpp barriers.cpp counters.cpp double_barrier.cpp rate_limits.cpp
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${schema}"
  STRUCTS_NAMESPACE troupe::sync
  CONSOLE_PAGE console/page.ts
  COMMAND_NAMES barrier counter latch ratelimit
  COMMANDS commands/sync_commands.cpp
  COMMAND_LIBRARIES nlohmann_json::nlohmann_json
  TESTS test/sync_test.cpp)
