# Servers and ensembles as their operators meet them.

troupe_small_test_program(audit_tests audit security/audit_test.cpp)
troupe_small_test_program(io_thread_tests io_threads limits/io_threads_test.cpp
                          limits/load_meter_test.cpp)
troupe_small_test_program(role_tests roles roles/safety_test.cpp roles/storage_test.cpp)
troupe_small_test_program(sasl_security_tests sasl security/sasl_test.cpp)
target_link_libraries(sasl_security_tests PRIVATE troupe_cli)
troupe_small_test_program(storage_security_tests storage_security security/storage/files_test.cpp
                          security/storage/matrix_test.cpp)
troupe_small_test_program(tls_tests tls security/tls/engine_test.cpp security/tls/ensemble_test.cpp)

# The parsers of ZooKeeper's configuration. server:zoo_cfg tests the translation as a whole.
troupe_small_test_program(zoo_cfg_tests zoo_cfg deployment/parsers_test.cpp
                          deployment/translation_test.cpp
                          "${PROJECT_SOURCE_DIR}/test/fuzz/targets/zoo_cfg.cpp")
target_link_libraries(zoo_cfg_tests PRIVATE troupe_zoo_cfg)
target_compile_definitions(
  zoo_cfg_tests PRIVATE "ZOO_CFG_CORPUS=\"${PROJECT_SOURCE_DIR}/test/fuzz/corpus/zoo_cfg\"")

if(NOT TARGET troupe_program)
  return()
endif()

troupe_process_test(server:addresses deployment/test_addresses.py 120)
troupe_process_test(server:composition deployment/test_composition.py 60 TIER long)
troupe_process_test(server:configs deployment/test_configs.py 180 TIER long)
troupe_process_test(server:debugging deployment/test_debugging.py 60)
troupe_process_test(server:dns deployment/test_dns.py 120 TIER integration)
troupe_process_test(server:failed_recipe deployment/test_failed_recipe.py 120)
troupe_process_test(server:hints deployment/test_hints.py 60)
troupe_process_test(server:load_balancing deployment/test_load_balancing.py 180 TIER long)
troupe_process_test(server:nginx deployment/test_nginx.py 120 TIER integration)
troupe_process_test(server:option_checks deployment/test_option_checks.py 120)
troupe_process_test(server:plugin_options deployment/test_plugin_options.py 60)
troupe_process_test(server:reload deployment/test_reload.py 120
                    ENVIRONMENT "UNSTABLE_PLUGIN=$<TARGET_FILE:plugin_unstable>"
                                "FIXED_PLUGIN=$<TARGET_FILE:plugin_unstable_fixed>")
troupe_process_test(server:service_status deployment/test_service_status.py 120)
troupe_process_test(server:typed_deployment deployment/test_typed_deployment.py 60)
if(TARGET plugin_scheduler)
  troupe_process_test(server:kubernetes deployment/test_kubernetes.py 180)
  troupe_process_test(server:port_conflict deployment/test_port_conflict.py 60)
  troupe_process_test(server:run_without_file deployment/test_run_without_file.py 120)
  troupe_process_test(server:follow_command deployment/test_follow_command.py 120)
  troupe_process_test(server:migrate deployment/test_migrate.py 180 TIER long)
  troupe_process_test(server:zookeeper_package deployment/test_zookeeper_package.py 180)
  troupe_process_test(server:zoo_cfg deployment/test_zoo_cfg.py 180
                      SPLIT integration test_a_secure_port_beside_the_plain_one)
  troupe_process_test(server:zoo_cfg_security deployment/test_zoo_cfg_security.py 120 TIER long)
endif()

troupe_process_test(server:directory_in_use storage/test_directory_in_use.py 120)
troupe_process_test(server:directory_owner storage/test_directory_owner.py 60)
troupe_process_test(server:failing_disk storage/test_failing_disk.py 180)
troupe_process_test(server:foreign_files storage/test_foreign_files.py 60)
troupe_process_test(server:import storage/test_import.py 180 TIER long
                    SPLIT default
                          test_every_version_and_compression_gives_the_same_tree_as_the_model
                          test_missing_transactions_are_refused test_the_frozen_import_opens)
troupe_process_test(server:import_gaps storage/test_import_gaps.py 120 TIER long)
troupe_process_test(server:export_protection storage/test_export_protection.py 120 TIER long)
troupe_process_test(server:kill9 storage/test_kill9.py 300 BUSY)
troupe_process_test(server:lost_log_end storage/test_lost_log_end.py 120)
troupe_process_test(server:restore storage/test_restore.py 120)
if(TARGET plugin_scheduler)
  troupe_process_test(server:backup storage/test_backup.py 180)
  troupe_process_test(server:restore_sources storage/test_restore_sources.py 120)
  troupe_process_test(server:backup_rotate storage/test_backup_rotate.py 120)
  troupe_process_test(server:backup_copies storage/test_backup_copies.py 240)
  troupe_process_test(server:backup_source storage/test_backup_source.py 120)
  troupe_process_test(server:history storage/test_history.py 120)
  troupe_process_test(server:inspect storage/test_inspect.py 120 TIER long)
  troupe_process_test(server:undo storage/test_undo.py 180)
endif()

set(hanging_plugin "HANGING_PLUGIN=$<TARGET_FILE:toy_plugin_hanging>")
troupe_process_test(server:damaged_member ensemble/test_damaged_member.py 240)
troupe_process_test(server:ensemble ensemble/test_ensemble.py 240 BUSY)
troupe_process_test(server:ensemble_configs ensemble/test_ensemble_configs.py 240 SERIAL TIER long)
troupe_process_test(server:ensemble_history ensemble/test_ensemble_history.py 240 BUSY)
troupe_process_test(server:ensemble_members ensemble/test_ensemble_members.py 120)
troupe_process_test(server:ensemble_plugins ensemble/test_ensemble_plugins.py 120 SERIAL TIER long
                    ENVIRONMENT "${hanging_plugin}")
troupe_process_test(server:foreign_member ensemble/test_foreign_member.py 240 TIER long)
troupe_process_test(server:leaderless ensemble/test_leaderless.py 120)
troupe_process_test(server:member_identity ensemble/test_member_identity.py 240)
troupe_process_test(server:older_history ensemble/test_older_history.py 240 TIER long)
troupe_process_test(server:peer_secret ensemble/test_peer_secret.py 240)
troupe_process_test(server:read_only ensemble/test_read_only.py 180 TIER long)
troupe_process_test(server:observers ensemble/test_observers.py 180)
troupe_process_test(server:reconfig ensemble/test_reconfig.py 240)
troupe_process_test(server:run_ensemble ensemble/test_run_ensemble.py 120)
troupe_process_test(server:slow_writes ensemble/test_slow_writes.py 120
                    ENVIRONMENT "${hanging_plugin}")

troupe_process_test(server:http monitoring/test_http.py 120)
troupe_process_test(server:http_faults monitoring/test_http_faults.py 180)
troupe_process_test(server:http_metrics monitoring/test_http_metrics.py 120)
troupe_process_test(server:doctor monitoring/test_doctor.py 180
                    ENVIRONMENT "UNSTABLE_PLUGIN=$<TARGET_FILE:plugin_unstable>")
if(TARGET plugin_scheduler)
  troupe_process_test(server:findings monitoring/test_findings.py 180 SPLIT long Waits)
endif()
troupe_process_test(server:stalled_log monitoring/test_stalled_log.py 120)
troupe_process_test(server:top monitoring/test_top.py 180)
troupe_process_test(server:find_the_cause monitoring/test_find_the_cause.py 180)
troupe_process_test(server:zookeeper_alerts monitoring/test_zookeeper_alerts.py 120)
if(TARGET plugin_scheduler)
  troupe_process_test(server:monitoring_files monitoring/test_monitoring_files.py 120
                      SPLIT integration Promtool)
endif()

troupe_process_test(server:encryption security/test_encryption.py 180)
troupe_process_test(server:tls security/test_tls.py 180
                    SPLIT integration test_the_java_client_gets_the_identity_that_java_prints)
if(TARGET plugin_scheduler)
  troupe_process_test(server:audit security/test_audit.py 120)
  troupe_process_test(server:access_recovery security/test_access_recovery.py 120 TIER long)
  troupe_process_test(server:certificates security/test_certificates.py 120)
  troupe_process_test(server:streams security/test_streams.py 60)
  troupe_process_test(server:grants security/test_grants.py 120
                      SPLIT integration test_curator_takes_a_lock_below_missing_ancestors)
  troupe_process_test(server:permissions security/test_permissions.py 480 BUSY)
  troupe_process_test(server:two_teams security/test_two_teams.py 240 BUSY
                      SPLIT long
                            test_9_team_a_gets_no_error_beside_team_bs_floods_and_full_quotas)
  troupe_process_test(server:disclosure security/test_disclosure.py 60)
  troupe_process_test(server:logins security/test_logins.py 180
                      SPLIT integration test_kazoo_and_java_work_with_a_token_until_it_is_revoked)
  troupe_process_test(server:local_admins security/test_local_admins.py 120
                      SPLIT integration
                            test_nginx_with_http_1_1_and_no_forwarding_header_gives_no_privilege)
  troupe_process_test(server:session_renewal security/test_session_renewal.py 180 TIER long)
  troupe_process_test(server:init security/test_init.py 240)
  troupe_process_test(server:user_names security/test_user_names.py 180 TIER long)
  troupe_process_test(server:secure_deployment security/test_secure_deployment.py 180 TIER long)
endif()

troupe_process_test(server:bad_input limits/test_bad_input.py 240)
troupe_process_test(server:hostile_bytes limits/test_hostile_bytes.py 120)
troupe_process_test(server:hostile_floods limits/test_hostile_floods.py 120 BUSY)
troupe_process_test(server:hostile_pace limits/test_hostile_pace.py 120 TIER long)
troupe_process_test(server:io_threads limits/test_io_threads.py 240)
troupe_process_test(server:many_children limits/test_many_children.py 240 TIER long)
troupe_process_test(server:mount_budgets limits/test_mount_budgets.py 120)
troupe_process_test(server:many_watches limits/test_many_watches.py 60 BUSY)
troupe_process_test(server:quotas limits/test_quotas.py 600 TIER long
                    SPLIT default test_queues test_locks test_jobs Teams
                                  test_old_logs_give_way_within_a_quota
                                  test_logs_of_newest_runs_do_not_stop_a_team)
troupe_process_test(server:session_end limits/test_session_end.py 60)
troupe_process_test(server:tree_limit limits/test_tree_limit.py 180 TIER long)
troupe_process_test(server:waiting_slots limits/test_waiting_slots.py 60)
if(TARGET plugin_topic)
  add_executable(fanout_client limits/fanout_client.cpp)
  target_link_libraries(fanout_client PRIVATE Troupe::client ZLIB::ZLIB)
  troupe_add_schemas(fanout_client PRIVATE "${TROUPE_SCHEMA_DIR}/recipe.capnp"
                     "${TROUPE_SCHEMA_DIR}/topic.capnp")
  troupe_process_test(server:fanout limits/test_fanout.py 300 TIER long
                      ENVIRONMENT "FANOUT_CLIENT_PROGRAM=$<TARGET_FILE:fanout_client>")
endif()

# Servers on faulty machines.
if(TARGET plugin_scheduler)
  troupe_process_test(machines:clock_glitches machines/test_clock_glitches.py 900 TIER long
                      SPLIT integration test_a_single_server_is_30_days_ahead_and_then_restarts)
  foreach(name clock_steps slow_disks full_disks log_reader greedy_clients morning_after)
    troupe_process_test(machines:${name} machines/test_${name}.py 900 TIER long)
  endforeach()
endif()

# Ensembles under load and faults. TROUPE_ROBUSTNESS_ROUNDS=N repeats every fault N times.
troupe_process_test(robustness:history robustness/test_history.py 60)
function(troupe_robustness_test name)
  troupe_process_test(robustness:${name} robustness/test_${name}.py 3600 ${ARGN}
                      ENVIRONMENT "TROUPE_BENCH_PROGRAM=$<TARGET_FILE:troupe_bench>")
endfunction()
troupe_robustness_test(clients SERIAL SPLIT integration test_java_shell)
troupe_robustness_test(congested_links SERIAL SPLIT long OtherCombinations DefaultTimeouts)
troupe_robustness_test(disks SERIAL TIER long)
troupe_robustness_test(failover BUSY)
troupe_robustness_test(kept_sessions SERIAL TIER long SPLIT default ShortBurst)
troupe_robustness_test(load_generator SERIAL TIER long)
troupe_robustness_test(slow_leader SERIAL TIER long)
troupe_robustness_test(partitions SERIAL SPLIT long test_everything_at_random
                       test_load_generator_while_others_are_isolated)
troupe_robustness_test(processes SERIAL SPLIT long test_everything_at_random)
troupe_robustness_test(stale_sync SERIAL)
if(TARGET plugin_scheduler)
  troupe_process_test(robustness:isolation robustness/test_isolation.py 240 SERIAL TIER long)
endif()
