# Finds a CAF that runtime/base/adapter supports: 0.17 or 1.x, as a shared library.

include(TroupeRequire)
_troupe_require_package(server CAF libcaf-dev)
if(NOT CAF_FOUND)
  return()
endif()
if(NOT CAF_VERSION MATCHES "^(0\\.17\\.[6-9]$|1\\.)")
  message(FATAL_ERROR "Troupe supports CAF 0.17.6 and 1.x, but CMake found ${CAF_VERSION}. "
                      "Configure a new build directory with -DCAF_ROOT=PREFIX, where PREFIX "
                      "holds a supported version.")
elseif(NOT CAF_VERSION MATCHES "^(0|1\\.1)\\.")
  message(WARNING "Troupe is not tested with CAF ${CAF_VERSION}. If the build or your tests fail, "
                  "use CAF 1.1 or 0.17.6; see docs/reference/cpp.md.")
endif()

get_target_property(_caf_type CAF::core TYPE)
if(_caf_type STREQUAL "STATIC_LIBRARY")
  message(FATAL_ERROR "CAF ${CAF_VERSION} in ${CAF_DIR} is a static library, but Troupe and its "
                      "plugins must share one copy. Build CAF with -DBUILD_SHARED_LIBS=ON.")
endif()

if(CAF_VERSION VERSION_GREATER_EQUAL 1)
  # CAF 1.1 deprecates the requests and monitors that both versions have.
  add_compile_options(-Wno-deprecated-declarations)
endif()
