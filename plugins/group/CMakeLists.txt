cmake_minimum_required(VERSION 4.4)
project(group VERSION 0.9.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  find_package(nlohmann_json REQUIRED)
  enable_testing()
endif()

troupe_publish_schema(group.capnp schema)
troupe_add_plugin(
  group
  DEFAULT_COMPONENT "groups: { type: recipe.group, mount: /troupe/groups }"
  SOURCES component.cpp methods.cpp group_reader.cpp group_store.cpp view_history.cpp
          member_codec.cpp member_reports.cpp state_methods.cpp state_store.cpp core/assignment.cpp
          alarm_findings.cpp mailbox_store.cpp
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${schema}"
  STRUCTS_NAMESPACE troupe::groups
  CONSOLE_PAGE console/page.ts
  COMMAND_NAMES group
  COMMANDS commands/group_commands.cpp
  COMMAND_LIBRARIES nlohmann_json::nlohmann_json
  TESTS test/group_test.cpp test/state_test.cpp)

if(TROUPE_PLUGIN_SHIPPED AND TARGET Troupe::server)
  add_subdirectory(client)
endif()
