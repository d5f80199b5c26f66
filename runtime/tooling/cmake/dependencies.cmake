# The libraries of the client, the server and the program. Each recipe finds its own. Nothing is
# downloaded; `./dev setup` installs Debian's packages.

set(CMAKE_THREAD_PREFER_PTHREAD ON)
find_package(Threads REQUIRED)
_troupe_require_package(client PkgConfig pkg-config)
_troupe_require_package(client OpenSSL libssl-dev COMPONENTS Crypto SSL)
_troupe_require_package(client nlohmann_json nlohmann-json3-dev)
# Cap'n Proto's own CMake config fails in a project without the C language.
pkg_check_modules(CAPNP IMPORTED_TARGET capnp-rpc>=0.9 kj-http>=0.9)
_troupe_require(client CAPNP_FOUND capnp-rpc>=0.9 libcapnp-dev)
if(CAPNP_FOUND)
  include(capnp_prelude)
endif()
find_program(CAPNP_EXECUTABLE capnp)
_troupe_require(client CAPNP_EXECUTABLE capnp capnproto)
find_program(CAPNPC_CXX_EXECUTABLE capnpc-c++)
_troupe_require(client CAPNPC_CXX_EXECUTABLE capnpc-c++ capnproto)

if(NOT TROUPE_WITH_SERVER)
  return()
endif()

include(caf)
_troupe_require_package(server yaml-cpp libyaml-cpp-dev)
_troupe_require_package(server spdlog libspdlog-dev)
_troupe_require_package(server zstd libzstd-dev)
_troupe_require_package(server ZLIB zlib1g-dev)
_troupe_require_package(server absl libabsl-dev)
include_directories(BEFORE SYSTEM "${CMAKE_CURRENT_LIST_DIR}/abseil")
_troupe_require_package(server simdjson libsimdjson-dev)
# Only its core: gateway.http serves the metrics.
_troupe_require_package(server prometheus-cpp prometheus-cpp-dev)
# Only headers: the HTTP parser of Boost.Beast.
find_path(BOOST_INCLUDE_DIR boost/beast/http/basic_parser.hpp)
_troupe_require(server BOOST_INCLUDE_DIR Boost.Beast libboost-dev)
find_program(ESBUILD_EXECUTABLE esbuild) # It bundles the web console.
_troupe_require(server ESBUILD_EXECUTABLE esbuild esbuild)
_troupe_require_module(server ISAL libisal libisal-dev)
_troupe_require_module(server XXHASH libxxhash libxxhash-dev)
# With -Og, GCC cannot inline the functions that xxHash marks as always_inline.
if(TROUPE_QUICK_BUILD OR CMAKE_BUILD_TYPE STREQUAL "Debug")
  add_compile_definitions(XXH_NO_INLINE_HINTS=1)
elseif(XXHASH_VERSION VERSION_GREATER_EQUAL 0.8.2)
  list(APPEND TROUPE_TEST_OPTIONS -DXXH_NO_INLINE_HINTS=1)
endif()
_troupe_require_module(server URING liburing>=2.3 liburing-dev)
# Only the headers: a server loads these libraries if it has SASL users or a keytab.
_troupe_require_module(server SASL libsasl2 libsasl2-dev)
_troupe_require_module(server GSSAPI krb5-gssapi libkrb5-dev)

add_library(troupe_dependencies INTERFACE)
target_link_libraries(
  troupe_dependencies
  INTERFACE CAF::core
            PkgConfig::CAPNP
            OpenSSL::Crypto OpenSSL::SSL
            yaml-cpp
            spdlog::spdlog
            zstd::libzstd_shared
            nlohmann_json::nlohmann_json
            prometheus-cpp::core
            absl::flat_hash_map absl::flat_hash_set absl::btree absl::hash absl::strings
            PkgConfig::ISAL
            PkgConfig::XXHASH
            PkgConfig::URING
            Threads::Threads)

if(NOT TROUPE_WITH_PROGRAM)
  return()
endif()

_troupe_require_package(program CLI11 libcli11-dev)
_troupe_require_module(program LIBEDIT libedit libedit-dev)
# For ZooKeeper's compressed snapshots. Only some distributions add a pkg-config file.
pkg_check_modules(SNAPPY QUIET snappy)
find_path(SNAPPY_INCLUDE_DIR snappy-c.h HINTS ${SNAPPY_INCLUDE_DIRS})
find_library(SNAPPY_LIBRARY snappy HINTS ${SNAPPY_LIBRARY_DIRS})
_troupe_require(program SNAPPY_LIBRARY snappy libsnappy-dev)
if(SNAPPY_LIBRARY)
  _troupe_require(program SNAPPY_INCLUDE_DIR snappy-c.h libsnappy-dev)
endif()
