# Every schema becomes <build>/schemas/NAME.capnp.{h,c++}. The public ones are compiled into
# libtroupe-client.so, the others into libtroupe.so. Generated code is not ours to warn about, so it
# is in object libraries of its own.

file(GLOB schema_files CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.capnp")
set(public_schemas coordination.capnp recipe.capnp)

set(client_files)
set(server_files)
foreach(schema IN LISTS schema_files)
  cmake_path(GET schema FILENAME name)
  set(stem "${CMAKE_CURRENT_BINARY_DIR}/${name}")
  # Schemas import one another, so each depends on all of them.
  add_custom_command(
    OUTPUT "${stem}.c++" "${stem}.h"
    COMMAND "${CAPNP_EXECUTABLE}" compile "-o${CAPNPC_CXX_EXECUTABLE}:${CMAKE_CURRENT_BINARY_DIR}"
            "--src-prefix=${CMAKE_CURRENT_SOURCE_DIR}" "-I${CMAKE_CURRENT_SOURCE_DIR}" "${schema}"
    DEPENDS ${schema_files}
    COMMENT "Compiling schema ${name}"
    VERBATIM)
  set_source_files_properties("${stem}.c++" PROPERTIES LANGUAGE CXX)
  file(CREATE_LINK "${schema}" "${TROUPE_SCHEMA_DIR}/${name}" SYMBOLIC)
  if(name IN_LIST public_schemas)
    list(APPEND client_files "${stem}.c++" "${stem}.h")
    install(FILES "${stem}.h" DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/troupe/schemas"
            COMPONENT development)
  else()
    list(APPEND server_files "${stem}.c++" "${stem}.h")
  endif()
endforeach()
file(CREATE_LINK "${CMAKE_CURRENT_BINARY_DIR}" "${PROJECT_BINARY_DIR}/include/troupe/schemas"
     SYMBOLIC)

add_library(troupe_client_schemas OBJECT ${client_files})
add_library(troupe_schemas OBJECT EXCLUDE_FROM_ALL ${server_files})
add_dependencies(troupe_schemas troupe_client_schemas)
foreach(target troupe_client_schemas troupe_schemas)
  target_compile_options(${target} PRIVATE -w)
  target_include_directories(${target} SYSTEM PUBLIC "${CMAKE_CURRENT_BINARY_DIR}")
  target_link_libraries(${target} PRIVATE PkgConfig::CAPNP)
endforeach()

install(FILES ${schema_files} DESTINATION "${CMAKE_INSTALL_DATADIR}/troupe/schemas"
        COMPONENT development)
