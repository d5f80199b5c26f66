cmake_minimum_required(VERSION 4.4)
project(config VERSION 0.9.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  find_package(nlohmann_json REQUIRED)
  enable_testing()
endif()
if(TARGET Troupe::server)
  _troupe_require_package(config valijson libvalijson-dev)
  # Debian 13's pkgconf takes seconds to walk Abseil's dependencies, and CMake calls it many times.
  # A shared RE2 needs only its direct dependencies.
  find_library(TROUPE_RE2_LIBRARY re2)
  set(traverse_depth "$ENV{PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH}")
  if(TROUPE_RE2_LIBRARY MATCHES "\\.so$")
    set(ENV{PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH} 3)
  endif()
  _troupe_require_module(config RE2 re2 libre2-dev)
  unset(ENV{PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH})
  if(traverse_depth)
    set(ENV{PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH} ${traverse_depth})
  endif()
endif()
if(TARGET PkgConfig::RE2)
  # Its -pthread defines a macro, for which GCC would reject the shared precompiled header.
  set_property(TARGET PkgConfig::RE2 PROPERTY INTERFACE_COMPILE_OPTIONS)
endif()

set(validator_sources core/decimal.cpp core/exact_json.cpp core/json_equality.cpp
                      core/json_schema.cpp core/schema_evaluator.cpp core/schema_pattern.cpp
                      core/schema_references.cpp)
set(validator_libraries nlohmann_json::nlohmann_json valijson PkgConfig::RE2)

troupe_publish_schema(config.capnp schema)
troupe_add_plugin(
  config
  DEFAULT_COMPONENT "config: { type: recipe.config, mount: /troupe/config }"
  SOURCES component.cpp empty_parents.cpp key_store.cpp methods.cpp rollouts.cpp
          schema_mistakes.cpp ${validator_sources}
  SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${schema}"
  STRUCTS_NAMESPACE troupe::configuration
  CONSOLE_PAGE console/page.ts
  LIBRARIES ${validator_libraries}
  COMMAND_NAMES config
  COMMANDS commands/config_commands.cpp commands/key_watcher.cpp commands/value_files.cpp
           core/line_diff.cpp
  COMMAND_LIBRARIES nlohmann_json::nlohmann_json
  TESTS test/config_test.cpp test/json_schema_test.cpp test/fuzz/json_schema_fuzz.cpp)

if(TROUPE_FUZZ)
  add_executable(fuzz_json_schema test/fuzz/json_schema_fuzz.cpp ${validator_sources})
  target_include_directories(fuzz_json_schema PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
  target_link_libraries(fuzz_json_schema PRIVATE Troupe::client ${validator_libraries})
  target_link_options(fuzz_json_schema PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzz_programs fuzz_json_schema)
endif()
