# Everything comes from Debian; nothing is downloaded. `./dev setup` installs it.

set(CMAKE_THREAD_PREFER_PTHREAD ON)
find_package(Threads REQUIRED)
include(caf)
find_package(OpenSSL REQUIRED COMPONENTS Crypto SSL)
find_package(yaml-cpp REQUIRED)
find_package(spdlog REQUIRED)
find_package(CLI11 REQUIRED)
find_package(zstd REQUIRED)
find_package(absl REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(simdjson REQUIRED)
find_package(prometheus-cpp REQUIRED) # only its core: gateway.http serves the metrics
# Only headers: the HTTP parser of Boost.Beast.
find_path(BOOST_INCLUDE_DIR boost/beast/http/basic_parser.hpp REQUIRED)
find_package(PkgConfig REQUIRED)
# Cap'n Proto's own CMake config fails in a project without the C language.
pkg_check_modules(CAPNP REQUIRED IMPORTED_TARGET capnp-rpc>=0.9 kj-http>=0.9 kj-tls>=0.9)
include(capnp_prelude)
find_program(CAPNP_EXECUTABLE capnp REQUIRED)
find_program(CAPNPC_CXX_EXECUTABLE capnpc-c++ REQUIRED)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
if(XXHASH_VERSION VERSION_GREATER_EQUAL 0.8.2)
  # With -Og, GCC cannot inline the functions that xxHash marks as always_inline.
  list(APPEND TROUPE_TEST_OPTIONS -DXXH_NO_INLINE_HINTS=1)
  if(TROUPE_QUICK_BUILD)
    list(APPEND TROUPE_COLD_CODE_OPTIONS -DXXH_NO_INLINE_HINTS=1)
  endif()
  add_compile_definitions($<$<CONFIG:Debug>:XXH_NO_INLINE_HINTS=1>)
endif()
pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing)
# Only the program needs these two, for ZooKeeper's compressed snapshots.
find_package(ZLIB REQUIRED)
pkg_check_modules(SNAPPY REQUIRED IMPORTED_TARGET snappy)
# Only the headers: a server loads these libraries if it has SASL users or a keytab.
pkg_check_modules(SASL REQUIRED libsasl2)
pkg_check_modules(GSSAPI REQUIRED krb5-gssapi)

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
