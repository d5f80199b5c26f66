cmake_minimum_required(VERSION 4.4)
project(lock VERSION 0.9.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  find_package(OpenSSL REQUIRED COMPONENTS Crypto)
  find_package(nlohmann_json REQUIRED)
  enable_testing()
endif()

troupe_publish_schema(lock.capnp schema)
if(NOT TARGET Troupe::lock_client) # otherwise it is installed
  add_subdirectory(client)
endif()

troupe_add_plugin(
  lock
  DEFAULT_COMPONENT "locks: { type: recipe.lock, mount: /troupe/locks }"
  GUARD_VARIABLES TROUPE_LOCK_PATH TROUPE_LOCK_TOKEN
  SOURCES component.cpp
          idle_semaphores.cpp
          lock_actor.cpp
          lock_calls.cpp
          lock_losses.cpp
          lock_observe.cpp
          lock_revoke.cpp
          token_key.cpp
          codec/locks_codec.cpp
          codec/page.cpp
          core/access.cpp
          core/acquire.cpp
          core/blocking.cpp
          core/calls/call_decision.cpp
          core/calls/call_state.cpp
          core/calls/call_table.cpp
          core/calls/call_tracker.cpp
          core/calls/grant_ledger.cpp
          core/calls/lock_call.cpp
          core/calls/turn_monitor.cpp
          core/claims.cpp
          core/dialect.cpp
          core/election.cpp
          core/folders.cpp
          core/guard.cpp
          core/holding.cpp
          core/invariants.cpp
          core/leases.cpp
          core/listing.cpp
          core/lock_walk.cpp
          core/losses.cpp
          core/observers.cpp
          core/ordered_walk.cpp
          core/party.cpp
          core/plain_waits.cpp
          core/ranks.cpp
          core/refusal.cpp
          core/release.cpp
          core/request_records.cpp
          core/revocations.cpp
          core/semaphore.cpp
          core/sharing.cpp
          core/subtrees.cpp
          core/survey.cpp
          core/token_floor.cpp
          core/unused_containers.cpp
          core/wait_graph.cpp
          core/wait_graph_nesting.cpp
          core/wait_graph_permits.cpp
          core/znode_creation.cpp
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${schema}"
  STRUCTS_NAMESPACE troupe::locks
  CONSOLE_PAGE console/page.ts
  LIBRARIES OpenSSL::Crypto Troupe::lock_client
  COMMAND_NAMES lock locks observe
  COMMANDS commands/lock_calls.cpp commands/lock_list.cpp commands/lock_names.cpp
           commands/lock_verbs.cpp commands/term_output.cpp
  COMMAND_LIBRARIES nlohmann_json::nlohmann_json plugin_lock_structs
  TESTS test/acquire_test.cpp
        test/attempts_test.cpp
        test/budget_test.cpp
        test/client_test.cpp
        test/commands_test.cpp
        test/contest_test.cpp
        test/desk_property_test.cpp
        test/desk_test.cpp
        test/dialect_test.cpp
        test/exhaustive_test.cpp
        test/ghost_test.cpp
        test/fencing_token_test.cpp
        test/guard_test.cpp
        test/election_test.cpp
        test/invariants_test.cpp
        test/leases_test.cpp
        test/losses_test.cpp
        test/nesting_test.cpp
        test/observers_test.cpp
        test/paths_test.cpp
        test/ranks_test.cpp
        test/release_test.cpp
        test/revocations_test.cpp
        test/semaphore_test.cpp
        test/sharing_test.cpp
        test/simulation_test.cpp
        test/subtrees_test.cpp
        test/survey_test.cpp
        test/token_floor_test.cpp
        test/wait_graph_test.cpp
        test/support/competitors.cpp
        test/support/desk_world.cpp
        test/support/codec/lock_caller.cpp)
# blocking_client::lock, which every user of the request structs can thus link.
target_sources(plugin_lock_structs PRIVATE client/codec/blocking_lock.cpp)
# troupe/recipes/lock_monitor.hpp; client/ installs it.
target_include_directories(plugin_lock_structs
                           INTERFACE "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/client/include>")
if(TARGET plugin_lock_tests) # simulated servers load the library
  target_compile_definitions(plugin_lock_tests PRIVATE "LOCK_PLUGIN=\"$<TARGET_FILE:plugin_lock>\"")
  add_dependencies(plugin_lock_tests plugin_lock)
  # The model visits millions of states, so it is optimised like the plugin, unlike other test code.
  add_library(plugin_lock_model OBJECT test/support/call_model.cpp test/support/state_digest.cpp)
  target_link_libraries(plugin_lock_model PRIVATE plugin_lock_code Troupe::troupe)
  target_link_libraries(plugin_lock_tests PRIVATE plugin_lock_model)
  add_test(NAME plugin:lock:all_orders COMMAND plugin_lock_tests "[all_orders]")
  set_property(TEST plugin:lock:all_orders PROPERTY ENVIRONMENT TROUPE_NEEDS=plugin_lock_tests)
  set_tests_properties(plugin:lock:all_orders PROPERTIES LABELS "exhaustive;long" TIMEOUT 3600
                                                         COST 1000 PROCESSORS 2)
endif()
