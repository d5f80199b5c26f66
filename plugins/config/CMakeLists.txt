cmake_minimum_required(VERSION 3.25)
project(config VERSION 0.3.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.3 REQUIRED)
  find_package(nlohmann_json REQUIRED)
  enable_testing()
endif()
find_package(valijson REQUIRED)

troupe_publish_schema(config.capnp schema)
troupe_add_plugin(
  config
  DEFAULT_COMPONENT "config: { type: recipe.config, mount: /troupe/config }"
  SOURCES component.cpp key_store.cpp methods.cpp core/json_schema.cpp
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${schema}"
  STRUCTS_NAMESPACE troupe::configuration
  CONSOLE_PAGE console/page.ts
  LIBRARIES nlohmann_json::nlohmann_json valijson
  COMMANDS commands/config_commands.cpp commands/value_files.cpp core/line_diff.cpp
  COMMAND_LIBRARIES nlohmann_json::nlohmann_json
  TESTS test/config_test.cpp)
