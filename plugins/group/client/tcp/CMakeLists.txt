# Troupe::entities_tcp: troupe/patterns/entities_tcp.hpp, the network of entities over TCP.
if(TARGET CAF::io)
  set(caf_io CAF::io)
else()
  find_library(CAF_IO_LIBRARY caf_io)
  if(NOT CAF_IO_LIBRARY OR NOT CAF_VERSION VERSION_LESS 1)
    message(STATUS "CAF has no io module: Troupe::entities_tcp is not built")
    return()
  endif()
  set(caf_io "${CAF_IO_LIBRARY}")
endif()

# The library is static, so that the server's package does not depend on CAF's io module.
add_library(troupe_entities_tcp STATIC sockets.cpp tcp.cpp)
add_library(Troupe::entities_tcp ALIAS troupe_entities_tcp)
target_link_libraries(troupe_entities_tcp PUBLIC Troupe::entities ${caf_io})
set_target_properties(
  troupe_entities_tcp PROPERTIES EXPORT_NAME entities_tcp OUTPUT_NAME troupe-entities-tcp
                                 POSITION_INDEPENDENT_CODE ON)
add_dependencies(installed_files troupe_entities_tcp)
install(TARGETS troupe_entities_tcp EXPORT TroupeTargets
        ARCHIVE DESTINATION "${CMAKE_INSTALL_LIBDIR}" COMPONENT development)
