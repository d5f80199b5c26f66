cmake_minimum_required(VERSION 4.4)
project(queue VERSION 0.9.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  find_package(nlohmann_json REQUIRED)
  enable_testing()
endif()

troupe_publish_schema(queue.capnp schema)
troupe_add_plugin(
  queue
  DEFAULT_COMPONENT "queues: { type: recipe.queue, mount: /troupe/queues }"
  SOURCES activity_log.cpp component.cpp consuming.cpp deliveries.cpp holder_index.cpp inspection.cpp
          lease.cpp message.cpp methods.cpp purge.cpp purge_marks.cpp queue_store.cpp reviewer.cpp upkeep.cpp
          core/curator_frame.cpp core/message_names.cpp core/receipt.cpp core/review_schedule.cpp
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${schema}"
  STRUCTS_NAMESPACE troupe::queues
  CONSOLE_PAGE console/page.ts
  COMMAND_NAMES queue
  COMMANDS client/consumer_core.cpp commands/consumer.cpp commands/queue_commands.cpp
  COMMAND_LIBRARIES nlohmann_json::nlohmann_json plugin_queue_structs
  TESTS test/queue_test.cpp test/queue_faults_test.cpp test/curator_frame_test.cpp
        test/activity_test.cpp test/foreign_clients_test.cpp test/fuzz/curator_frame_fuzz.cpp
        test/consumer_core_test.cpp test/lease_test.cpp test/purge_test.cpp test/queue_model_test.cpp)

if(TROUPE_PLUGIN_SHIPPED AND TARGET Troupe::server)
  add_subdirectory(client)
endif()

if(TROUPE_PLUGIN_SHIPPED AND TROUPE_PLUGIN_TESTS)
  # A program can hold only one fuzz entry point, so the tests compile the second one by itself.
  add_library(queue_message_names_fuzz OBJECT test/fuzz/message_names_fuzz.cpp)
  target_include_directories(queue_message_names_fuzz PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
endif()

if(TROUPE_FUZZ)
  foreach(target curator_frame message_names)
    add_executable(fuzz_${target} test/fuzz/${target}_fuzz.cpp core/${target}.cpp)
    target_include_directories(fuzz_${target} PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
    target_link_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzz_programs fuzz_${target})
  endforeach()
endif()
