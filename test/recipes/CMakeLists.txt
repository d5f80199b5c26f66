# The recipes through real servers, their common contract, and the SDK that they are written with.
# The tests of one recipe's C++ code are in plugins/NAME/test.

# The typed recipe SDK, on a recipe that uses each of its facilities.
troupe_small_test_program(sdk_tests sdk sdk/cursor_test.cpp sdk/mailbox.cpp sdk/mailbox_test.cpp
                          sdk/outages_test.cpp sdk/permissions_test.cpp sdk/quarantine_policy_test.cpp
                          sdk/quarantine_test.cpp sdk/restore_test.cpp sdk/valid_records_test.cpp
                          sdk/waiting_order_test.cpp unstable/handlers.cpp
                          ../simulation/accidents/status_probe.cpp)
troupe_add_schemas(sdk_tests PRIVATE "${TROUPE_SCHEMA_DIR}/recipe.capnp" sdk/mailbox.capnp
                   sdk/tickets.capnp unstable/unstable.capnp)
_troupe_embed_schemas(sdk_tests "${TROUPE_SCHEMA_DIR}/recipe.capnp" sdk/mailbox.capnp
                      sdk/tickets.capnp unstable/unstable.capnp)

# The recipe contract, on the shipped recipes and on a recipe with planted faults.
troupe_small_test_program(contract_tests contract contract/faulty_recipe_test.cpp
                          contract/shipped_recipes_test.cpp contract/unknown_fields_test.cpp)
_troupe_embed_schemas(contract_tests "${TROUPE_SCHEMA_DIR}/recipe.capnp" contract/faulty.capnp)
if(NOT TROUPE_TEST_OBJECTS)
  add_dependencies(contract_tests program_and_plugins)
endif()

# Messages from a plugin to the shipped recipes.
if(TARGET plugin_scheduler)
  troupe_small_test_program(message_tests messages contract/messages_test.cpp
                            contract/omissions_test.cpp)
  troupe_add_schemas(message_tests PRIVATE "${TROUPE_SCHEMA_DIR}/recipe.capnp" contract/courier.capnp)
  _troupe_embed_schemas(message_tests "${TROUPE_SCHEMA_DIR}/recipe.capnp" contract/courier.capnp)
  if(NOT TROUPE_TEST_OBJECTS)
    add_dependencies(message_tests program_and_plugins)
  endif()
endif()

# All recipes together, for a long time.
if(TARGET plugin_scheduler)
  troupe_small_test_program(growth_tests growth growth/growth_test.cpp growth/retention_test.cpp
                            growth/room_model_test.cpp growth/room_test.cpp growth/shared_site.cpp
                            growth/team.cpp ../simulation/accidents/status_probe.cpp)
  if(NOT TROUPE_TEST_OBJECTS)
    add_dependencies(growth_tests program_and_plugins)
  endif()
  # The variable is for the previous release's copy of the script, whose default is too short.
  troupe_process_test(recipes:growth growth/test_real_members.py 1800 TIER long
                      ENVIRONMENT TROUPE_GROWTH_MINUTES=20)
  troupe_process_test(recipes:heap growth/test_heap.py 900 TIER long)
  troupe_process_test(recipes:room growth/test_room.py 400)
endif()

# The singleton and the pools, on an embedded server.
troupe_small_test_program(pattern_tests patterns patterns/queue_pool_test.cpp
                          patterns/singleton_test.cpp)
if(TARGET plugin_scheduler)
  target_sources(pattern_tests PRIVATE patterns/task_pool_test.cpp)
endif()
if(NOT TROUPE_TEST_OBJECTS)
  add_dependencies(pattern_tests program_and_plugins)
endif()

if(NOT TARGET troupe_program)
  return()
endif()

add_subdirectory("${PROJECT_SOURCE_DIR}/configs/mixed-lock" mixed-lock)
troupe_do_not_optimise(native_turns)
if(TARGET plugin_scheduler)
  add_subdirectory("${PROJECT_SOURCE_DIR}/configs/parcels" parcels)
  troupe_do_not_optimise(parcels)
endif()

add_subdirectory(unstable)
set(unstable_plugins "UNSTABLE_PLUGIN=$<TARGET_FILE:plugin_unstable>"
                     "FIXED_PLUGIN=$<TARGET_FILE:plugin_unstable_fixed>")

add_subdirectory(upgrade)

add_subdirectory(ledger)
troupe_process_test(recipes:member_reports test_member_reports.py 180 NEEDS plugin_ledger_v2
                    ENVIRONMENT "LEDGER_PLUGINS=$<TARGET_FILE_DIR:plugin_ledger_v1>")

troupe_process_test(recipes:abandoned_calls test_abandoned_calls.py 120)
if(TARGET plugin_seats)
  troupe_process_test(recipes:seats test_seats.py 180 NEEDS plugin_seats)
endif()
troupe_process_test(recipes:configuration test_configuration.py 120)
troupe_process_test(recipes:discovery test_discovery.py 120
                    SPLIT integration test_curator_and_native_clients_see_each_other)
troupe_process_test(recipes:registrants test_registrants.py 120 SPLIT long Expiry)
troupe_process_test(recipes:expensive_handlers test_expensive_handlers.py 120 SERIAL TIER long
                    ENVIRONMENT ${unstable_plugins})
troupe_process_test(recipes:group_states test_group_states.py 120)
troupe_process_test(recipes:groups test_groups.py 120
                    SPLIT integration test_curator_in_both_directions)
troupe_process_test(recipes:handler_faults test_handler_faults.py 120 TIER long
                    ENVIRONMENT ${unstable_plugins})
troupe_process_test(recipes:lock_reuse test_lock_reuse.py 120)
troupe_process_test(recipes:locks test_locks.py 120)
troupe_process_test(recipes:messaging_failover test_messaging_failover.py 240 BUSY)
troupe_process_test(recipes:mixed_http_locks test_mixed_http_locks.py 180 BUSY TIER integration)
troupe_process_test(recipes:mixed_locks test_mixed_locks.py 180 SERIAL TIER long
                    ENVIRONMENT "NATIVE_TURNS_PROGRAM=$<TARGET_FILE:native_turns>")
troupe_process_test(recipes:quarantine test_quarantine.py 120 SERIAL TIER long
                    SPLIT default test_two_crashes_quarantine_a_method_until_a_resume
                    ENVIRONMENT ${unstable_plugins})
troupe_process_test(recipes:queues test_queues.py 180 SPLIT integration Curator)
troupe_process_test(recipes:queue_batches test_queue_batches.py 120)
troupe_process_test(recipes:queue_consume test_queue_consume.py 120)
troupe_process_test(recipes:config_watch test_config_watch.py 120)
troupe_process_test(recipes:mistyped_names test_mistyped_names.py 120)
troupe_process_test(recipes:recipe_costs test_recipe_costs.py 120 TIER long)
troupe_process_test(recipes:recipe_removal test_recipe_removal.py 120)
troupe_process_test(recipes:stray_znodes test_stray_znodes.py 120 TIER long)
troupe_process_test(recipes:sync test_sync.py 120 SPLIT integration Curator)
troupe_process_test(recipes:topics test_topics.py 120)
troupe_process_test(recipes:thin_link_commands test_thin_link_commands.py 120)
troupe_process_test(recipes:thin_link_workers test_thin_link_workers.py 180 TIER integration)
if(TARGET plugin_scheduler)
  troupe_process_test(recipes:apply test_apply.py 60)
  troupe_process_test(recipes:closed_objects test_closed_objects.py 120)
  troupe_process_test(recipes:cron_comparison test_cron_comparison.py 360 TIER long)
  troupe_process_test(recipes:crontabs test_crontabs.py 120)
  troupe_process_test(recipes:crowded_locks test_crowded_locks.py 60 BUSY)
  troupe_process_test(recipes:inbox test_inbox.py 180)
  troupe_process_test(recipes:recipe_verbs test_recipe_verbs.py 120)
  troupe_process_test(recipes:job_commands test_job_commands.py 120)
  troupe_process_test(recipes:job_rights test_job_rights.py 120)
  troupe_process_test(recipes:large_runs test_large_runs.py 240 BUSY)
  troupe_process_test(recipes:lifecycle test_lifecycle.py 240 SERIAL TIER long)
  troupe_process_test(recipes:depot test_depot.py 600
                      SPLIT long Depot.test_full_size Depot.test_all_parcels_wait_at_once)
  troupe_process_test(recipes:orders test_orders.py 900 TIER integration SPLIT long FullSize)
  troupe_process_test(recipes:parcels test_parcels.py 120 TIER long
                      ENVIRONMENT "PARCELS_PROGRAM=$<TARGET_FILE:parcels>")
  troupe_process_test(recipes:recipe_acls test_recipe_acls.py 120)
  troupe_process_test(recipes:recipe_grants test_recipe_grants.py 120)
  troupe_process_test(recipes:admin_grant test_admin_grant.py 120)
  troupe_process_test(recipes:recipe_lists test_recipe_lists.py 60)
  troupe_process_test(recipes:run_order test_run_order.py 120
                      SPLIT long Eviction BackfillUnderEviction)
  troupe_process_test(recipes:after_restore test_after_restore.py 180
                      SPLIT long test_a_surviving_worker_that_makes_no_calls_gets_tasks_again)
  troupe_process_test(recipes:run_outcomes test_run_outcomes.py 120)
  troupe_process_test(recipes:many_results test_many_results.py 240)
  troupe_process_test(recipes:job_failures test_job_failures.py 120)
  troupe_process_test(recipes:alerts test_alerts.py 900 TIER long)
  troupe_process_test(recipes:receivers test_receivers.py 120 SPLIT integration Proxy)
  troupe_process_test(recipes:triggers test_triggers.py 120)
  troupe_process_test(recipes:typed_jobs test_typed_jobs.py 120 TIER long)
  troupe_process_test(recipes:worker test_worker.py 240)
  troupe_process_test(recipes:worker_rights test_worker_rights.py 120)
  troupe_process_test(recipes:worker_faults test_worker_faults.py 240)
  troupe_process_test(recipes:task_commands test_task_commands.py 120)
  troupe_process_test(recipes:missing_workers test_missing_workers.py 120)
  troupe_process_test(recipes:next_task test_next_task.py 120)
  troupe_process_test(recipes:lone_runs test_lone_runs.py 120)
  troupe_process_test(recipes:hung_workers test_hung_workers.py 240)
  troupe_process_test(recipes:awaiting test_awaiting.py 120)
  troupe_process_test(recipes:newest_run test_newest_run.py 120)
  troupe_process_test(recipes:backlog test_backlog.py 120)
  troupe_process_test(recipes:dispatch test_dispatch.py 120)
  troupe_process_test(recipes:start_runs test_start_runs.py 120)
  troupe_process_test(recipes:program_jobs test_program_jobs.py 120)
  troupe_process_test(recipes:submitted_runs test_submitted_runs.py 120)
  troupe_process_test(recipes:steering test_steering.py 120)
  troupe_process_test(recipes:task_logs test_task_logs.py 120)
  troupe_process_test(recipes:volume volume/test_volume.py 300 ARGUMENTS Volume.test_small)
  troupe_process_test(recipes:full_volume volume/test_volume.py 3600 TIER long
                      ARGUMENTS Volume.test_full_size)
  troupe_process_test(recipes:own_job test_own_job.py 120)
  troupe_process_test(recipes:large_job volume/test_large_job.py 300 ARGUMENTS LargeJob.test_small)
  troupe_process_test(recipes:full_large_job volume/test_large_job.py 3600 TIER long
                      ARGUMENTS LargeJob.test_full_size)
  troupe_process_test(recipes:bulk_parcels volume/test_bulk_parcels.py 300
                      ARGUMENTS BulkParcels.test_small)
  troupe_process_test(recipes:full_bulk_parcels volume/test_bulk_parcels.py 3600 TIER long
                      ARGUMENTS BulkParcels.test_full_size)
  troupe_process_test(recipes:released_library volume/test_released_library.py 120)
endif()
