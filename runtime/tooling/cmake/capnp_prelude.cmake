# Adds capnp_prelude.hpp to the headers of Cap'n Proto 0.9, in Troupe's own build and after
# find_package(Troupe).
if("${CAPNP_capnp-rpc_VERSION}${CAPNP_VERSION}" VERSION_LESS 1)
  target_include_directories(PkgConfig::CAPNP BEFORE
                             INTERFACE "${CMAKE_CURRENT_LIST_DIR}/capnp_0_9")
endif()
