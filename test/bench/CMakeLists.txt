# What measures: the load generator, the bare servers that show the limit, micro-benchmarks.
# `./dev bench` runs them; the tests here run all of them with tiny parameters, for correctness only.
# `./dev check long` builds the target bench_programs and runs these tests.

# No part of Troupe is in the load generator, which tests the protocol from outside; only what sends
# many messages in one system call.
file(GLOB load_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/load/*.cpp")
add_executable(troupe_bench ${load_sources} "${PROJECT_SOURCE_DIR}/runtime/server/reactor/io_ring.cpp")
target_include_directories(troupe_bench PRIVATE "${PROJECT_SOURCE_DIR}")
target_link_libraries(troupe_bench PRIVATE PkgConfig::URING OpenSSL::SSL)

add_library(bare_answers STATIC bare_echo/answers.cpp)
add_executable(bare_epoll bare_echo/epoll_server.cpp)
target_link_libraries(bare_epoll PRIVATE bare_answers)
add_executable(bare_follower bare_echo/follower.cpp)
add_executable(bare_kj bare_echo/kj_server.cpp)
target_link_libraries(bare_kj PRIVATE bare_answers PkgConfig::CAPNP)

# The runner finds this library beside the programs, and preloads it into a server.
add_library(turn_meter MODULE EXCLUDE_FROM_ALL turn_meter/turn_meter.cpp)
set_target_properties(
  turn_meter PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

# What ./dev bench builds.
add_custom_target(bench_programs DEPENDS troupe_bench bare_epoll bare_follower bare_kj turn_meter)

if(TARGET troupe)
  file(GLOB micro_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/micro/*.cpp")
  add_executable(micro_bench EXCLUDE_FROM_ALL ${micro_sources})
  target_include_directories(micro_bench PRIVATE "${PROJECT_SOURCE_DIR}")
  target_include_directories(micro_bench SYSTEM PRIVATE "${CMAKE_BINARY_DIR}/schemas")
  target_link_libraries(micro_bench PRIVATE troupe)
  # Native clients are Troupe's own library, so here the client is measured, too.
  add_executable(native_bench EXCLUDE_FROM_ALL native/main.cpp native/raw_load.cpp)
  target_include_directories(native_bench PRIVATE "${PROJECT_SOURCE_DIR}")
  target_include_directories(native_bench SYSTEM PRIVATE "${CMAKE_BINARY_DIR}/schemas")
  target_link_libraries(native_bench PRIVATE Troupe::troupe)
  # Callers of recipe.lock, and beside them the lock that clients of ZooKeeper make themselves.
  add_executable(lock_bench EXCLUDE_FROM_ALL native/lock_load.cpp)
  target_link_libraries(lock_bench PRIVATE Troupe::troupe)
  find_library(ZOOKEEPER_CLIENT_LIBRARY zookeeper_mt)
  find_path(ZOOKEEPER_CLIENT_INCLUDE zookeeper/zookeeper.h)
  include(CheckLanguage)
  check_language(C)
  if(ZOOKEEPER_CLIENT_LIBRARY AND ZOOKEEPER_CLIENT_INCLUDE AND CMAKE_C_COMPILER)
    # Enabling GCC for C would give clang's precompiled headers the wrong name in this directory.
    set(pch_extension "${CMAKE_PCH_EXTENSION}")
    enable_language(C)
    set(CMAKE_PCH_EXTENSION "${pch_extension}")
    find_package(Threads REQUIRED)
    add_executable(classic_lock_bench EXCLUDE_FROM_ALL native/classic_lock_load.c)
    set_target_properties(classic_lock_bench PROPERTIES C_STANDARD 11)
    target_compile_options(classic_lock_bench PRIVATE -Wno-cast-qual)
    target_include_directories(classic_lock_bench SYSTEM PRIVATE "${ZOOKEEPER_CLIENT_INCLUDE}")
    target_link_libraries(classic_lock_bench PRIVATE "${ZOOKEEPER_CLIENT_LIBRARY}" Threads::Threads)
    add_dependencies(bench_programs classic_lock_bench)
  endif()
  add_dependencies(bench_programs micro_bench native_bench lock_bench)
endif()

if(TARGET plugin_scheduler)
  # Workers of recipe.scheduler, on Cap'n Proto alone.
  add_executable(task_bench EXCLUDE_FROM_ALL native/task_load.cpp)
  troupe_add_schemas(
    task_bench "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${TROUPE_SCHEMA_DIR}/coordination.capnp"
    "${TROUPE_SCHEMA_DIR}/scheduler.capnp")
  target_link_libraries(task_bench PRIVATE PkgConfig::CAPNP)
  add_executable(task_pool_bench EXCLUDE_FROM_ALL libraries/pool_worker.cpp)
  target_link_libraries(task_pool_bench PRIVATE Troupe::task_pool)
  add_dependencies(bench_programs task_bench task_pool_bench)
endif()

if(TARGET plugin_queue)
  add_subdirectory(queue)
  # An actor's calls to a server in its own process, directly and over the native port.
  add_executable(embedded_bench EXCLUDE_FROM_ALL embedded/session_load.cpp)
  target_link_libraries(embedded_bench PRIVATE Troupe::troupe)
  target_compile_definitions(embedded_bench PRIVATE "TROUPE_PLUGINS=\"${TROUPE_PLUGIN_DIR}\"")
  add_executable(pool_bench EXCLUDE_FROM_ALL libraries/pool_consumer.cpp)
  target_link_libraries(pool_bench PRIVATE Troupe::queue_pool)
  add_dependencies(bench_programs embedded_bench pool_bench)
endif()

if(TARGET plugin_group AND CAF_VERSION VERSION_LESS 1)
  find_library(CAF_IO_LIBRARY caf_io REQUIRED)
  add_executable(entity_bench EXCLUDE_FROM_ALL embedded/entity_load.cpp)
  target_link_libraries(entity_bench PRIVATE Troupe::entities ${CAF_IO_LIBRARY})
  target_compile_definitions(entity_bench PRIVATE "TROUPE_PLUGINS=\"${TROUPE_PLUGIN_DIR}\"")
  add_dependencies(bench_programs entity_bench)
endif()

# Adds ctest entry bench:NAME, which runs function test_NAME of test_mode.py.
function(troupe_bench_test name timeout_s)
  troupe_process_test(bench:${name} test_mode.py ${timeout_s} TIER long
                      ARGUMENTS ${name} NEEDS bench_programs
                      ENVIRONMENT "TROUPE_BENCH_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endfunction()

if(TARGET troupe_program)
  troupe_bench_test(load 120)
  troupe_bench_test(verify 60)
  troupe_bench_test(bare 60)
  troupe_bench_test(runner 120)
  troupe_bench_test(ensemble 120)
  troupe_bench_test(scheduling 60)
  troupe_bench_test(ports 60)
  troupe_bench_test(catching_up 120)
  troupe_bench_test(envelope 120)
  troupe_bench_test(page 60)
  troupe_bench_test(micro 60)
  troupe_bench_test(client_start 60)
  troupe_bench_test(security 60)
  troupe_bench_test(threads 120)
  troupe_bench_test(failover 60)
  troupe_bench_test(fixed_rate 60)
  if(TARGET plugin_scheduler)
    troupe_bench_test(scheduler 120)
    troupe_bench_test(http_lock 60)
    troupe_bench_test(neighbours 120)
    troupe_bench_test(peer_delay 120)
  endif()
  if(TARGET plugin_queue)
    troupe_bench_test(queue 120)
    troupe_bench_test(embedded 60)
    troupe_bench_test(consumers 300)
  endif()
  if(TARGET plugin_queue AND TARGET plugin_topic)
    troupe_bench_test(jetstream 120)
  endif()
  if(TARGET plugin_queue AND TARGET plugin_topic AND TARGET plugin_scheduler AND TARGET plugin_lock)
    troupe_bench_test(libraries 300)
  endif()
  if(TARGET plugin_scheduler AND TARGET plugin_group)
    troupe_bench_test(turns 120)
  endif()
  if(TARGET plugin_discovery)
    troupe_bench_test(service_watchers 60)
  endif()
endif()
