cmake_minimum_required(VERSION 4.4)
project(scheduler VERSION 0.9.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  find_package(absl REQUIRED)
  find_package(nlohmann_json REQUIRED)
  find_package(yaml-cpp REQUIRED)
  enable_testing()
endif()

if(NOT DEFINED TROUPE_PLUGIN_TESTS OR TROUPE_PLUGIN_TESTS)
  find_package(rapidcheck REQUIRED)
endif()

file(GLOB sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.cpp"
     "${CMAKE_CURRENT_SOURCE_DIR}/core/*/*.cpp" "${CMAKE_CURRENT_SOURCE_DIR}/codec/*.cpp"
     "${CMAKE_CURRENT_SOURCE_DIR}/decisions/*.cpp" "${CMAKE_CURRENT_SOURCE_DIR}/leader/*.cpp"
     "${CMAKE_CURRENT_SOURCE_DIR}/decisions/*/*.cpp" "${CMAKE_CURRENT_SOURCE_DIR}/methods/*.cpp"
     "${CMAKE_CURRENT_SOURCE_DIR}/monitoring/*.cpp" "${CMAKE_CURRENT_SOURCE_DIR}/zones/*.cpp"
     "${CMAKE_CURRENT_SOURCE_DIR}/methods/codec/*.cpp")
file(GLOB_RECURSE commands CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/client/*.cpp")
list(FILTER commands EXCLUDE REGEX "/client/pool/") # libraries of their own
file(GLOB tests CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/test/*.cpp"
     "${CMAKE_CURRENT_SOURCE_DIR}/test/codec/*.cpp" "${CMAKE_CURRENT_SOURCE_DIR}/test/fuzz/*.cpp")
troupe_publish_schema(scheduler.capnp schema)
troupe_add_plugin(
  scheduler
  DEFAULT_COMPONENT "tasks: { type: recipe.scheduler, mount: /troupe/tasks }"
  SOURCES ${sources}
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${schema}"
  STRUCTS_NAMESPACE troupe::tasks
  CONSOLE_PAGE console/page.ts
  LIBRARIES absl::time nlohmann_json::nlohmann_json
  COMMAND_NAMES tasks job jobs worker
  COMMANDS ${commands}
  COMMAND_LIBRARIES yaml-cpp plugin_scheduler_structs
  TESTS ${tests})
if(TARGET Troupe::server)
  find_path(LEMON_HEADERS lemon/network_simplex.h) # templates only: nothing to link
  _troupe_require(scheduler LEMON_HEADERS LEMON liblemon-dev)
  target_include_directories(plugin_scheduler_code SYSTEM PRIVATE "${LEMON_HEADERS}")
endif()
if(TROUPE_PLUGIN_SHIPPED)
  add_subdirectory(client/pool)
endif()
if(TROUPE_FUZZ)
  add_executable(fuzz_explanation test/fuzz/explanation_fuzz.cpp client/commands/explanation.cpp
                 core/znodes/explanation_lines.cpp)
  target_include_directories(fuzz_explanation PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
  target_link_libraries(fuzz_explanation PRIVATE Troupe::commands nlohmann_json::nlohmann_json)
  target_link_options(fuzz_explanation PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzz_programs fuzz_explanation)
  foreach(target crontab schedule stored_records worker_text yaml_documents)
    add_executable(fuzz_${target} test/fuzz/entry.cpp test/fuzz/${target}_fuzz.cpp)
    target_compile_definitions(fuzz_${target} PRIVATE SCHEDULER_FUZZ_TARGET=fuzz_${target})
    target_link_libraries(fuzz_${target} PRIVATE plugin_scheduler_code)
    target_link_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzz_programs fuzz_${target})
  endforeach()
  target_sources(fuzz_crontab PRIVATE client/commands/crontab.cpp)
endif()
if(TARGET plugin_scheduler_tests)
  target_link_libraries(plugin_scheduler_tests PRIVATE rapidcheck)
  # Simulated servers load the library.
  target_compile_definitions(plugin_scheduler_tests
                             PRIVATE "SCHEDULER_PLUGIN=\"$<TARGET_FILE:plugin_scheduler>\"")
  add_dependencies(plugin_scheduler_tests plugin_scheduler)
endif()
