# ZooKeeper's clients against the real program, and the same script against a real ZooKeeper.

if(NOT TARGET troupe_program)
  message(STATUS "test/conformance: the program is not built, its tests are left out")
  return()
endif()

# The C client's tests are a C program: its header is no C++.
find_library(ZOOKEEPER_CLIENT_LIBRARY zookeeper_mt)
find_path(ZOOKEEPER_CLIENT_INCLUDE zookeeper/zookeeper.h)
include(CheckLanguage)
check_language(C)
if(ZOOKEEPER_CLIENT_LIBRARY AND ZOOKEEPER_CLIENT_INCLUDE AND CMAKE_C_COMPILER)
  enable_language(C)
  find_package(Threads REQUIRED)
  add_executable(c_client c_client.c)
  set_target_properties(c_client PROPERTIES C_STANDARD 11)
  # The client library's callbacks take their context as const void*, whatever it was.
  target_compile_options(c_client PRIVATE -Wno-cast-qual)
  target_include_directories(c_client SYSTEM PRIVATE "${ZOOKEEPER_CLIENT_INCLUDE}")
  target_link_libraries(c_client PRIVATE "${ZOOKEEPER_CLIENT_LIBRARY}" Threads::Threads)
  set(c_client_variable "C_CLIENT_PROGRAM=$<TARGET_FILE:c_client>")
endif()

# The Go client's tests are a Go program, built from Debian's sources alone.
find_program(GO_PROGRAM go)
find_path(GO_CLIENT_SOURCES src/github.com/samuel/go-zookeeper/zk/conn.go PATHS /usr/share/gocode)
if(GO_PROGRAM AND GO_CLIENT_SOURCES)
  set(go_client "${CMAKE_CURRENT_BINARY_DIR}/go_client")
  add_custom_command(
    OUTPUT "${go_client}"
    COMMAND "${CMAKE_COMMAND}" -E env GO111MODULE=off "GOPATH=${GO_CLIENT_SOURCES}" GOFLAGS=
            "GOCACHE=${CMAKE_CURRENT_BINARY_DIR}/go-cache" "${GO_PROGRAM}" test -c -o "${go_client}"
            "${CMAKE_CURRENT_SOURCE_DIR}/go_client_test.go"
    DEPENDS go_client_test.go
    COMMENT "Building the Go client's tests"
    VERBATIM)
  add_custom_target(go_client_program ALL DEPENDS "${go_client}")
  set(go_client_arguments ENVIRONMENT "GO_CLIENT_PROGRAM=${go_client}" NEEDS go_client_program)
endif()

troupe_process_test(conformance:back_to_back back_to_back.py 300 TIER integration
                    ARGUMENTS --left zookeeper --right troupe)
troupe_process_test(conformance:follow test_follow.py 600 BUSY TIER long
                    SPLIT integration test_a_trial_serves_the_tree_of_zookeeper)
troupe_process_test(conformance:four_letter_words test_four_letter_words.py 120)
troupe_process_test(conformance:http_commands test_http_commands.py 180
                    SPLIT integration BesideZooKeeper)
troupe_process_test(conformance:java_shell test_java_shell.py 180 TIER integration)
troupe_process_test(conformance:kazoo_basic test_kazoo_basic.py 180)
troupe_process_test(conformance:kazoo_recipes test_kazoo_recipes.py 240)
troupe_process_test(conformance:kazoo_watchers test_kazoo_watchers.py 240)
troupe_process_test(conformance:keeper_extensions test_keeper_extensions.py 120)
troupe_process_test(conformance:migrate_command test_migrate_command.py 240 TIER long)
troupe_process_test(conformance:migration test_migration.py 300 BUSY TIER integration)
troupe_process_test(conformance:rules test_rules.py 120)
troupe_process_test(conformance:sasl test_sasl.py 180 BUSY TIER integration)
troupe_process_test(conformance:unsupported test_unsupported.py 60)
# These two report a skip when a missing package kept their client from being built.
troupe_process_test(conformance:c_client test_c_client.py 180 TIER integration
                    ENVIRONMENT ${c_client_variable})
troupe_process_test(conformance:go_client test_go_client.py 120 TIER integration
                    ${go_client_arguments})
