cmake_minimum_required(VERSION 4.4)
project(topic VERSION 0.9.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  find_package(nlohmann_json REQUIRED)
  enable_testing()
endif()

troupe_publish_schema(topic.capnp schema)
troupe_add_plugin(
  topic
  DEFAULT_COMPONENT "topics: { type: recipe.topic, mount: /troupe/topics }"
  SOURCES component.cpp methods.cpp topic_store.cpp
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${schema}"
  STRUCTS_NAMESPACE troupe::topics
  CONSOLE_PAGE console/page.ts
  COMMAND_NAMES topic
  COMMANDS commands/topic_commands.cpp commands/topic_consumer.cpp
  COMMAND_LIBRARIES nlohmann_json::nlohmann_json
  TESTS test/topic_test.cpp)

# troupe/recipes/topic_subscription.hpp
target_include_directories(plugin_topic_structs
                           INTERFACE "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>")
if(TROUPE_PLUGIN_SHIPPED)
  install(DIRECTORY include/ DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" COMPONENT development)
endif()
