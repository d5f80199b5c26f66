# Troupe's own clients and interfaces: the shell, HTTP, C++, Python and the web console.

if(NOT TARGET troupe_program)
  return()
endif()

troupe_process_test(clients:call shell/test_call.py 120)
troupe_process_test(clients:command_tree shell/test_command_tree.py 180)
troupe_process_test(clients:usage shell/test_usage.py 180)
troupe_process_test(clients:finding shell/test_finding.py 120)
troupe_process_test(clients:help shell/test_help.py 60)
troupe_process_test(clients:name_outage shell/test_name_outage.py 60)
troupe_process_test(clients:paged_listing shell/test_paged_listing.py 60)
troupe_process_test(clients:plugin_commands shell/test_plugin_commands.py 60
                    NEEDS example_plugins installed_files)
troupe_process_test(clients:shell shell/test_shell.py 120)
troupe_process_test(clients:shell_lock shell/test_shell_lock.py 120)
troupe_process_test(clients:shell_multi shell/test_shell_multi.py 120)
troupe_process_test(clients:suspend shell/test_suspend.py 120)
troupe_process_test(clients:typed_shell shell/test_typed_shell.py 120)
troupe_process_test(clients:values shell/test_values.py 120)
troupe_process_test(clients:waits shell/test_waits.py 120)

troupe_process_test(clients:http_api http/test_http_api.py 180)
troupe_process_test(clients:http_api_ensemble http/test_http_api_ensemble.py 180)
troupe_process_test(clients:http_semantics http/test_http_semantics.py 120)
troupe_process_test(clients:retry_keys http/test_retry_keys.py 120)
if(TARGET plugin_scheduler)
  troupe_process_test(clients:http_api_recipes http/test_http_api_recipes.py 180)
endif()

add_executable(native_client native/native_client.cpp)
target_link_libraries(native_client PRIVATE Troupe::troupe)
troupe_do_not_optimise(native_client)
troupe_process_test(clients:native native/test_native.py 180
                    ENVIRONMENT "NATIVE_CLIENT_PROGRAM=$<TARGET_FILE:native_client>")

# The session actor, on embedded servers and over their native ports.
if(TARGET plugin_barrier_structs AND TARGET plugin_queue AND TARGET plugin_topic)
  troupe_small_test_program(actor_tests actors actors/contention_test.cpp actors/ensemble_test.cpp
                            actors/operation_test.cpp actors/session_test.cpp
                            actors/stray_messages_test.cpp actors/application_test.cpp)
  if(CAF_VERSION VERSION_LESS 1)
    target_sources(actor_tests PRIVATE actors/typed_test.cpp)
  endif()
  target_link_libraries(actor_tests PRIVATE plugin_barrier_structs)
  if(NOT TROUPE_TEST_OBJECTS)
    add_dependencies(actor_tests program_and_plugins plugin_barrier)
  endif()
endif()

# The request structs: the generator on a schema with every shape, and the shipped ones on a server.
troupe_add_structs(odd_structs NAME odd MOUNT /odd SCHEMAS native/structs/odd.capnp)
add_library(odd_schema STATIC)
troupe_add_schemas(odd_schema native/structs/odd.capnp)
target_include_directories(odd_schema SYSTEM PUBLIC "${TROUPE_GENERATED_SCHEMA_DIR}")
target_link_libraries(odd_schema PUBLIC Troupe::client)
troupe_do_not_optimise(odd_structs odd_schema)
troupe_small_test_program(structs_tests structs native/structs/codec_test.cpp)
target_link_libraries(structs_tests PRIVATE odd_structs odd_schema)
if(TARGET plugin_scheduler)
  add_executable(structs_client native/structs/client_cases.cpp)
  target_link_libraries(structs_client PRIVATE Troupe::recipes Troupe::job_client
                                               Catch2::Catch2WithMain)
  troupe_do_not_optimise(structs_client)
  # The source checks which headers the structs include.
  set_target_properties(structs_client PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  troupe_process_test(clients:structs native/test_structs.py 120
                      ARGUMENTS -k all_recipes
                      ENVIRONMENT "STRUCTS_CLIENT_PROGRAM=$<TARGET_FILE:structs_client>")
  if(NOT TROUPE_SANITIZE) # A sanitized package does not link into a plain program.
    troupe_process_test(install:cpp_client native/test_structs.py 300 TIER long
                        ARGUMENTS -k installed_package
                        ENVIRONMENT "TROUPE_BUILD=${CMAKE_BINARY_DIR}")
  endif()
endif()

if(TARGET plugin_scheduler)
  troupe_process_test(clients:access_commands shell/test_access_commands.py 120 TIER long)
  troupe_process_test(clients:access_file shell/test_access_file.py 120 TIER long)
  troupe_process_test(clients:tokens native/test_tokens.py 120
                      ENVIRONMENT "NATIVE_CLIENT_PROGRAM=$<TARGET_FILE:native_client>")
  troupe_process_test(clients:literal literal/test_literal.py 180)
  troupe_process_test(clients:unknown_outcomes http/test_unknown_outcomes.py 120)
  troupe_process_test(clients:python_aio python/test_python_aio.py 180 TIER long
                      SPLIT default test_znodes_and_errors test_a_granted_acquire_leaves_no_lock
                            test_a_consumer_acknowledges_a_finished_message)
  troupe_process_test(clients:python_aio_http python/test_python_aio_http.py 60)
  troupe_process_test(clients:python_applications python/test_python_applications.py 120)
  troupe_process_test(clients:python_arguments python/test_python_arguments.py 60)
  troupe_process_test(clients:python_awaited_runs python/test_python_awaited_runs.py 60)
  troupe_process_test(clients:python_client python/test_python_client.py 120)
  troupe_process_test(clients:python_deadlines python/test_python_deadlines.py 60)
  troupe_process_test(clients:python_django python/test_python_django.py 180 TIER integration)
  troupe_process_test(clients:python_failover python/test_python_failover.py 180 BUSY)
  troupe_process_test(clients:python_fork python/test_python_fork.py 120 TIER long
                      SPLIT default test_children_read_their_own_znodes_in_their_own_sessions
                            test_an_exit_leaves_locks_and_sessions_to_the_parent Asyncio)
  troupe_process_test(clients:python_helpers python/test_python_helpers.py 120
                      SPLIT integration test_a_path_prefix_behind_nginx)
  troupe_process_test(clients:python_hints python/test_python_hints.py 60)
  troupe_process_test(clients:python_imports python/test_python_imports.py 60)
  troupe_process_test(clients:python_install python/test_python_install.py 120 TIER long
                      SPLIT integration test_git_url)
  troupe_process_test(clients:python_nesting python/test_python_nesting.py 120)
  troupe_process_test(clients:python_oldest python/test_python_oldest.py 900 BUSY TIER long)
  troupe_process_test(clients:python_processes python/test_python_processes.py 180)
  troupe_process_test(clients:python_scripts python/test_python_scripts.py 120)
  troupe_process_test(clients:python_start_many python/test_python_start_many.py 120)
  troupe_process_test(clients:python_waits python/test_python_waits.py 120)
  troupe_process_test(clients:python_worker python/test_python_worker.py 120)
  troupe_process_test(clients:generator generator/test_generator.py 600 TIER long)
  troupe_process_test(clients:libraries libraries/run_all.py 1800 BUSY TIER long NEEDS cpp_driver
                      SPLIT integration Conformance.test_leader_kill Renewals ExampleWorkers
                            UnrestrictedWorkers Assignments JobHandles
                            SubmittedWork JobFunctions WrongPorts GoModule TopicConsumers Balancers
                            HandlerErrors BulkStarts OlderServers LateAttempts PlacedRuns
                            LockCycles NestedLocks CallsInHandlers LostEphemerals ThinLinks
                            RequestCounts NodePackage
                            test_a_process_is_paused_while_its_grant_arrives
                            test_a_machine_reads_the_grant_after_a_suspend)
  troupe_process_test(clients:worker_faults libraries/test_worker_faults.py 900 TIER long
                      NEEDS cpp_driver
                      SPLIT integration HungHandlers LargeResults Outages MixedWorkers)
  troupe_process_test(clients:abandon_checker libraries/test_abandon_checker.py 30)

  add_executable(cpp_driver libraries/drivers/cpp/main.cpp libraries/drivers/cpp/work.cpp)
  target_link_libraries(cpp_driver PRIVATE Troupe::recipes Troupe::lock_client Troupe::job_client
                                           Troupe::task_pool Troupe::singleton
                                           nlohmann_json::nlohmann_json)
  troupe_do_not_optimise(cpp_driver)
endif()

# The web console. All suites but console:routes use headless Chromium.
if(TARGET plugin_scheduler)
  troupe_process_test(console:routes console/test_routes.py 300)
  troupe_process_test(console:proxy console/test_proxy.py 300 BUSY TIER integration)
  foreach(name access_page demo job_repairs recipe_pages server_pages submitted_work trouble
          usage_pages)
    troupe_process_test(console:${name} console/test_${name}.py 300 TIER long
                        ENVIRONMENT "UNSTABLE_PLUGIN=$<TARGET_FILE:plugin_unstable>")
  endforeach()
endif()
