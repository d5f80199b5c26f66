cmake_minimum_required(VERSION 4.4)
project(trigger VERSION 0.9.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  find_package(nlohmann_json REQUIRED)
  find_package(OpenSSL REQUIRED COMPONENTS Crypto)
  enable_testing()
endif()

set(parser_sources core/chat_format.cpp core/discord_limit.cpp core/finding_ledger.cpp
                   core/path_pattern.cpp endpoint.cpp)
troupe_publish_schema(trigger.capnp schema)
troupe_add_plugin(
  trigger
  DEFAULT_COMPONENT "triggers: { type: recipe.trigger, mount: /troupe/triggers, webhook_hosts: [] }"
  SOURCES announcements.cpp capture.cpp component.cpp dispatcher.cpp finding_relay.cpp methods.cpp
          owner_survey.cpp ownership.cpp pacing.cpp proxy_client.cpp receiver_tester.cpp receivers.cpp
          rule.cpp webhook.cpp webhook_signer.cpp core/receiver_queue.cpp ${parser_sources}
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${schema}"
  STRUCTS_NAMESPACE troupe::triggers
  LIBRARIES nlohmann_json::nlohmann_json OpenSSL::Crypto
  CONSOLE_PAGE console/page.ts
  COMMAND_NAMES trigger
  COMMANDS commands/trigger_commands.cpp
  TESTS test/finding_ledger_test.cpp test/path_pattern_test.cpp test/receiver_test.cpp
        test/webhook_signer_test.cpp test/fuzz/trigger_parsers_fuzz.cpp)

# The simulated servers load the recipes that actions use.
if(TARGET plugin_trigger_tests AND TARGET plugin_queue AND TARGET plugin_topic)
  target_sources(plugin_trigger_tests PRIVATE test/alerting_test.cpp test/trigger_test.cpp)
  target_compile_definitions(plugin_trigger_tests PRIVATE "QUEUE_PLUGIN=\"$<TARGET_FILE:plugin_queue>\""
                                                          "TOPIC_PLUGIN=\"$<TARGET_FILE:plugin_topic>\"")
  target_compile_definitions(plugin_trigger_tests
                             PRIVATE "HOOK_URL_FILE=\"${CMAKE_CURRENT_SOURCE_DIR}/test/hook.url\"")
  troupe_add_schemas(plugin_trigger_tests PRIVATE "${TROUPE_SCHEMA_DIR}/topic.capnp")
  add_dependencies(plugin_trigger_tests plugin_queue plugin_topic)
endif()

if(TROUPE_FUZZ)
  add_executable(fuzz_trigger_parsers test/fuzz/trigger_parsers_fuzz.cpp ${parser_sources}
                                      webhook_signer.cpp)
  target_include_directories(fuzz_trigger_parsers PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
  target_link_libraries(fuzz_trigger_parsers PRIVATE Troupe::client OpenSSL::Crypto PkgConfig::CAPNP
                                                     nlohmann_json::nlohmann_json)
  target_link_options(fuzz_trigger_parsers PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzz_programs fuzz_trigger_parsers)
endif()
