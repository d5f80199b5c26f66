# The C++ client of the lock recipe. All its libraries are part of Troupe::troupe.

# Troupe::lock_client: troupe/client/lock.hpp and fencing_token.hpp. It links no server code.
add_library(troupe_lock_client SHARED codec/lock.cpp codec/loss_listener.cpp)
troupe_add_schemas(troupe_lock_client PRIVATE "${TROUPE_SCHEMA_DIR}/lock.capnp")
target_link_libraries(troupe_lock_client PUBLIC Troupe::client)
target_include_directories(
  troupe_lock_client PUBLIC "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>"
  PRIVATE "${PROJECT_SOURCE_DIR}")
target_include_directories(troupe_lock_client SYSTEM PRIVATE "${TROUPE_GENERATED_SCHEMA_DIR}")
troupe_public_library(troupe_lock_client lock_client)
# The unit tests of the native gateway and of the client library call through this schema.
file(CREATE_LINK "${CMAKE_CURRENT_BINARY_DIR}/generated/schemas/lock.capnp.h"
     "${TROUPE_GENERATED_SCHEMA_DIR}/lock.capnp.h" SYMBOLIC)

install(DIRECTORY include/ DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" COMPONENT development)

if(NOT TARGET Troupe::server)
  return()
endif()

# Troupe::singleton: troupe/patterns/singleton.hpp, a CAF actor that runs in one of many processes.
add_library(troupe_singleton SHARED actor/singleton.cpp)
target_link_libraries(troupe_singleton PUBLIC Troupe::server plugin_lock_structs)
target_include_directories(troupe_singleton
                           PUBLIC "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>")
target_compile_options(troupe_singleton PRIVATE ${TROUPE_COLD_CODE_OPTIONS})
troupe_public_library(troupe_singleton singleton)
