# Tests of a release's other parts: the installed SDK, the examples, the manual, the
# Debian packages, and compatibility with earlier releases, whose samples are in test/frozen.

if(NOT TARGET troupe)
  return()
endif()

# The unit tests know this build folder as TOY_PLUGINS.
add_subdirectory(plugins "${CMAKE_BINARY_DIR}/test/plugins")

if(NOT TARGET troupe_program)
  return()
endif()

add_subdirectory("${PROJECT_SOURCE_DIR}/configs/embedded"
                 "${CMAKE_BINARY_DIR}/test/embedded/programs")
troupe_do_not_optimise(orders bookkeeper)
function(troupe_example_test name case)
  troupe_process_test(
    embedded:${name} embedded/test_examples.py 300 ${ARGN} ARGUMENTS ${case} NEEDS bookkeeper
    ENVIRONMENT "TROUPE_BUILD=${CMAKE_BINARY_DIR}" "EXAMPLE_PROGRAMS=$<TARGET_FILE_DIR:orders>")
endfunction()
troupe_example_test(orders Orders)
troupe_example_test(singleton Singleton)
if(TARGET bank)
  set(EXAMPLES_DIR "${PROJECT_SOURCE_DIR}/configs/embedded")
  include(embedded/upgraded_examples.cmake)
  troupe_do_not_optimise(bank bank_upgraded auction auction_upgraded auction_test)
  set_target_properties(auction_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  troupe_example_test(auction Auction NEEDS auction_test)
  troupe_process_test(embedded:bank embedded/test_bank.py 300 BUSY ARGUMENTS Compact Upgrade
                      NEEDS bank ENVIRONMENT "TROUPE_BUILD=${CMAKE_BINARY_DIR}")
  troupe_process_test(embedded:bank_faults embedded/test_bank.py 1200 BUSY TIER long
                      ARGUMENTS Faults WithAuctions NEEDS bank bank_upgraded auction auction_upgraded
                      ENVIRONMENT "TROUPE_BUILD=${CMAKE_BINARY_DIR}")
endif()
if(TARGET troupe_entities)
  troupe_process_test(
    embedded:stateful_errors embedded/test_stateful_errors.py 180 ENVIRONMENT
    "CXX=${CMAKE_CXX_COMPILER}"
    "CPATH=$<JOIN:$<TARGET_PROPERTY:troupe_entities,INCLUDE_DIRECTORIES>,:>")
endif()
if(TARGET reception)
  troupe_do_not_optimise(reception reception_test)
  # The precompiled header would put Troupe's headers before the macros of caf/test/dsl.hpp.
  set_target_properties(reception_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  troupe_example_test(reception Reception NEEDS reception reception_test)
endif()

if(TARGET plugin_barrier_static AND TARGET plugin_sync_static)
  add_subdirectory(embedded/application)
  troupe_do_not_optimise(box_office)
  troupe_process_test(embedded:linked embedded/test_application.py 180 ARGUMENTS Linked
                      ENVIRONMENT "BOX_OFFICE=$<TARGET_FILE:box_office>")
endif()

troupe_process_test(compat:feature_level compat/test_feature_level.py 120)
troupe_process_test(lint:previous_tests compat/previous/test_run_suite.py 60)

# The marked examples of the manual, as printed. Each page has its own network namespace, so the
# pages can use the default ports in parallel. CONTRIBUTING.md describes the markers.
if(TARGET plugin_scheduler)
  troupe_process_test(docs:runner docs/test_runner.py 180)
  troupe_process_test(docs:reference reference/test_reference.py 180)
  file(GLOB pages CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}"
       "${PROJECT_SOURCE_DIR}/docs/*/*.md")
  # These pages need hosts.
  list(REMOVE_ITEM pages docs/operate/production.md docs/operate/disaster.md
       docs/operate/second-site.md)
  troupe_process_test(docs:disaster docs/test_disaster.py 240)
  troupe_process_test(docs:lost_site docs/test_lost_site.py 240)
  troupe_process_test(docs:production docs/test_production.py 300 TIER long)
  troupe_process_test(docs:second_site docs/test_second_site.py 600 TIER long)
  foreach(page README.md ${pages})
    file(STRINGS "${PROJECT_SOURCE_DIR}/${page}" markers REGEX "^ *<!-- *test:" LIMIT_COUNT 1)
    if(markers)
      troupe_process_test("docs:${page}" docs/run_page.py 180
                          ARGUMENTS "${PROJECT_SOURCE_DIR}/${page}")
    endif()
    # The guides of the recipes and libraries also work with a team's token.
    file(STRINGS "${PROJECT_SOURCE_DIR}/${page}" servers REGEX "^<!-- test: server" LIMIT_COUNT 1)
    if(servers AND page MATCHES "^docs/(recipes/|use/(asyncio|json-calls|long-running|python|shell))")
      troupe_process_test("docs:team:${page}" docs/run_page.py 180
                          ARGUMENTS --team "${PROJECT_SOURCE_DIR}/${page}")
    endif()
  endforeach()
endif()

# The others take the build as it is shipped: a sanitized one accepts neither an unsanitized plugin
# nor a preloaded clock.
if(TROUPE_SANITIZE)
  return()
endif()

troupe_process_test(embedded:installed embedded/test_examples.py 1500 TIER long
                    ARGUMENTS Installed ENVIRONMENT "TROUPE_BUILD=${CMAKE_BINARY_DIR}")
troupe_process_test(embedded:second_release embedded/test_application.py 1200 TIER long
                    ARGUMENTS SecondRelease ENVIRONMENT "TROUPE_BUILD=${CMAKE_BINARY_DIR}")
foreach(part headers example)
  troupe_process_test(install:${part} plugins/test_install.py 600 TIER long
                      ARGUMENTS ${part} "${CMAKE_BINARY_DIR}")
endforeach()
troupe_process_test(install:guide plugins/test_guide.py 600 TIER long
                    ARGUMENTS "${CMAKE_BINARY_DIR}")
troupe_process_test(install:seats plugins/test_guide.py 600 TIER long
                    ARGUMENTS "${CMAKE_BINARY_DIR}" seats)
troupe_process_test(install:component_guide plugins/test_component_guide.py 600 TIER long
                    ARGUMENTS "${CMAKE_BINARY_DIR}")
troupe_process_test(cmake:subproject plugins/test_subproject.py 3600 TIER long)
if(TARGET plugin_lock) # Only for the linter, which needs the compile commands.
  add_subdirectory(parts/application EXCLUDE_FROM_ALL)
  troupe_do_not_optimise(take_lock embed_lock)
endif()
troupe_process_test(cmake:parts parts/test_parts.py 300 BUSY ARGUMENTS Configure
                    SPLIT long test_the_fuzz_preset_finds_its_libraries
                               test_a_later_ccache_compiles_nothing_again
                               test_a_mold_that_cannot_link_is_not_used
                               test_the_deployments_follow_the_selection)
troupe_process_test(cmake:parts_built parts/test_parts.py 3600 TIER long ARGUMENTS Build)
troupe_process_test(cmake:case_names plugins/test_case_names.py 300 BUSY)
troupe_process_test(package:host_libraries package/test_host_libraries.py 120)
troupe_process_test(package:install package/test_package.py 600 TIER long
                    ARGUMENTS "${CMAKE_BINARY_DIR}")

troupe_process_test(compat:library_signatures compat/test_library_signatures.py 300 TIER integration)
troupe_process_test(compat:installed_api compat/test_installed_api.py 900 BUSY TIER integration
                    SPLIT long test_the_task_pool_sends_work_to_the_actors_of_an_application
                               test_a_durable_entity_gets_its_requests_and_its_alarm
                               test_the_embedder_sends_request_structs_to_its_session_actors
                    ENVIRONMENT "TROUPE_BUILD=${CMAKE_BINARY_DIR}"
                                "TROUPE_COMPILER_ID=${CMAKE_CXX_COMPILER_ID}")
if(TARGET plugin_scheduler)
  troupe_process_test(compat:matched_texts compat/test_matched_texts.py 120)
  troupe_process_test(install:faulty_plugin plugins/test_faulty_plugin.py 600 TIER long
                      ENVIRONMENT "TROUPE_BUILD=${CMAKE_BINARY_DIR}")
  troupe_process_test(compat:stored_state compat/test_stored_state.py 120)
  troupe_process_test(compat:stored_histories compat/test_stored_histories.py 120)
  troupe_process_test(compat:stored_level_7 compat/test_stored_level_7.py 240)
  troupe_process_test(compat:stored_levels compat/test_stored_levels.py 240)
  # CI opens every directory and backup, and replays every stored answer. It runs these further
  # cases only on the data of the releases before and after these three.
  set(repeated_cases)
  foreach(release Release050 Release060 Release070)
    foreach(case a_retry_gets_the_first_result_and_changes_nothing stored_timers_fire
                 the_end_of_the_stored_session_releases_what_it_held a_stored_token_expires
                 rules_deliver_stored_and_new_events_without_a_gap sessions_keep_their_users
                 a_lease_returns_only_its_overdue_messages active_failed_and_repaired_runs_finish
                 stored_and_new_failures_are_announced_once)
      list(APPEND repeated_cases ${release}.test_${case})
    endforeach()
  endforeach()
  troupe_process_test(compat:stored_recipes compat/test_stored_recipes.py 360 BUSY
                      NEEDS example_plugins SPLIT long ${repeated_cases})
endif()
