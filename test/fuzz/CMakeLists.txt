# Fuzz targets (targets.hpp). With TROUPE_FUZZ (clang) each is a libFuzzer program fuzz_NAME; in
# every other build with tests, fuzz_replay runs them over corpus/NAME, which is what finds a
# regression. `./dev fuzz` builds and runs the former.

set(fuzz_targets access_file access_record
                 connection deployment election_notification frames http_api journal jute native
                 peer_greeting peer_link recipe_message server_files shell_line snapshot transaction
                 tokens_file zab_message sasl_config packed_storage member_list tree_lines zoo_cfg
                 zookeeper_files distinguished_name plugin_file http_framing http_parsers
                 quorum_link)
file(GLOB target_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/targets/*.cpp")
set(support_sources client_world.cpp native_world.cpp wire_requests.cpp)

if(TROUPE_FUZZ)
  # Only what the targets look at: the whole tree would take ten times as long to compile.
  file(GLOB_RECURSE subjects CONFIGURE_DEPENDS
    "${PROJECT_SOURCE_DIR}/runtime/base/*.cpp" "${PROJECT_SOURCE_DIR}/runtime/config/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/broadcast/codec/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/election/codec/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/learner/codec/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/learner/core/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/learner/readers/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/learner/live_copy.cpp"
    "${PROJECT_SOURCE_DIR}/actors/peer/codec/*.cpp" "${PROJECT_SOURCE_DIR}/actors/peer/link/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/storage/codec/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/storage/core/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/storage/files/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/tree/core/*.cpp" "${PROJECT_SOURCE_DIR}/actors/tree/codec/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/zookeeper/codec/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/zookeeper/connection/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/zookeeper/core/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/zookeeper/words/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/http/api/*route*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/http/core/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/codec/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/core/*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/call_*.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/child_pager.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/desk.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/member_table.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/mount_table.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/operation_queue.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/peer_routes.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/session_admin.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/rpc/streams.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/sessions/*.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/compose/plan.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/compose/plan_[mow]*.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/testing/sim_disk*.cpp")
  file(GLOB importer CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/runtime/offline/zookeeper/*.cpp")
  list(FILTER importer EXCLUDE REGEX "/(import|export)\\.cpp$")
  list(APPEND subjects ${importer})
  file(GLOB zoo_cfg_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/runtime/cli/zoo_cfg/*.cpp")
  list(FILTER zoo_cfg_sources EXCLUDE REGEX "/commands\\.cpp$")
  list(APPEND subjects ${zoo_cfg_sources})
  add_library(
    fuzz_subjects STATIC
    ${subjects} ${target_sources} ${support_sources}
    "${PROJECT_SOURCE_DIR}/runtime/cli/access/policy_file.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/cli/backup/tree_lines.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/cli/shell/acl_words.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/cli/shell/words.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/compose/catalog.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/adapter/envelope.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/adapter/type_ids.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/compose/declaration.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/http/access/token_table.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/http/api/errors.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/http/api/headers.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/http/api/json.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/http/public_url.cpp"
    "${PROJECT_SOURCE_DIR}/actors/gateway/http/target.cpp"
    "${PROJECT_SOURCE_DIR}/actors/tree/change_reader.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/observe/log.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/plugin/elf_file.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/plugin/needed_libraries.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/reactor/promise_stream.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/reactor/tls_byte_stream.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/sdk/disk.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/sdk/ensemble_file.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/sdk/interim_responses.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/sdk/origin_file.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/sdk/pacer.cpp"
    "${PROJECT_SOURCE_DIR}/runtime/sdk/replace_file.cpp")
  target_include_directories(fuzz_subjects PUBLIC "${PROJECT_SOURCE_DIR}"
                             "${PROJECT_SOURCE_DIR}/runtime/include" "${CMAKE_BINARY_DIR}/include")
  target_include_directories(fuzz_subjects SYSTEM PRIVATE "${BOOST_INCLUDE_DIR}")
  target_link_libraries(fuzz_subjects PUBLIC troupe_client_schemas troupe_schemas
                                             troupe_dependencies ZLIB::ZLIB PkgConfig::SNAPPY
                                             troupe_plugin_defaults)
  foreach(target IN LISTS fuzz_targets)
    add_executable(fuzz_${target} entry.cpp)
    target_compile_definitions(fuzz_${target} PRIVATE TROUPE_FUZZ_TARGET=${target})
    target_link_libraries(fuzz_${target} PRIVATE fuzz_subjects)
    target_link_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzz_programs fuzz_${target})
  endforeach()
  return()
endif()

if(NOT TARGET troupe)
  return()
endif()
add_executable(fuzz_replay replay.cpp targets.cpp ${target_sources} ${support_sources})
target_link_libraries(fuzz_replay PRIVATE test_common troupe_cli troupe_zoo_cfg)
target_compile_options(fuzz_replay PRIVATE ${TROUPE_TEST_OPTIONS})
add_dependencies(cpp_tests fuzz_replay)
foreach(target IN LISTS fuzz_targets)
  add_test(NAME "fuzz:${target}"
           COMMAND fuzz_replay ${target} "${CMAKE_CURRENT_SOURCE_DIR}/corpus/${target}")
  set_tests_properties("fuzz:${target}" PROPERTIES LABELS fuzz TIMEOUT 120
                                                   ENVIRONMENT "${TROUPE_TEST_ENVIRONMENT}")
endforeach()
