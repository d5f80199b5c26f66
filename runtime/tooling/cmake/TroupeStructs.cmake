# troupe_add_structs(TARGET NAME NAME SCHEMAS ... [NAMESPACE NAMESPACE] [MOUNT PATH
#                    [COMPONENT NAME TYPE TYPE]])
#
# Makes the static library TARGET with the request structs (docs/reference/cpp.md) for the
# interfaces in the Cap'n Proto SCHEMAS. A program that links it includes <troupe/recipes/NAME.hpp>.
# NAMESPACE defaults to troupe::recipes::NAME. MOUNT is the mount of a request that names none.
# If no recipe is mounted there, the request goes to COMPONENT, else to the only component of TYPE.
#
# The library is built only if another target links it, so it neither slows nor fails the build of
# a plugin. The generator prints a note for each method that it skips.
function(troupe_add_structs target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "NAME;NAMESPACE;MOUNT;COMPONENT;TYPE" SCHEMAS)
  if(arg_UNPARSED_ARGUMENTS OR NOT DEFINED arg_NAME OR NOT arg_SCHEMAS)
    message(FATAL_ERROR "usage: troupe_add_structs(TARGET NAME NAME SCHEMAS ... "
                        "[NAMESPACE NAMESPACE] [MOUNT PATH [COMPONENT NAME TYPE TYPE]])")
  endif()
  if(NOT arg_NAMESPACE)
    set(arg_NAMESPACE troupe::recipes::${arg_NAME})
  endif()
  find_program(CAPNP_EXECUTABLE capnp REQUIRED)
  set(root "${CMAKE_CURRENT_BINARY_DIR}/generated/${target}")
  set(stem "${root}/troupe/recipes/${arg_NAME}")
  file(MAKE_DIRECTORY "${root}/troupe/recipes")

  # Each schema is compiled alone, as it is for the plugin.
  set(schemas)
  set(requests)
  set(commands)
  foreach(schema IN LISTS arg_SCHEMAS)
    cmake_path(ABSOLUTE_PATH schema NORMALIZE)
    cmake_path(GET schema PARENT_PATH folder)
    list(LENGTH requests number)
    list(APPEND schemas "${schema}")
    list(APPEND requests "${root}/${number}.bin")
    list(APPEND commands COMMAND "${CAPNP_EXECUTABLE}" compile -o- "--src-prefix=${folder}"
         "-I${TROUPE_SCHEMA_DIR}" "${schema}" > "${root}/${number}.bin")
  endforeach()
  add_custom_command(
    OUTPUT "${stem}.hpp" "${stem}.c++"
    BYPRODUCTS ${requests}
    ${commands}
    COMMAND Troupe::struct_generator "${stem}.hpp" "${stem}.c++" "${arg_NAMESPACE}"
            "mount=${arg_MOUNT}" "component=${arg_COMPONENT}" "type=${arg_TYPE}" ${requests}
    DEPENDS ${schemas} "$<TARGET_FILE:Troupe::struct_generator>"
    COMMENT "Generating the request structs of ${arg_NAME}"
    VERBATIM)

  add_library(${target} STATIC EXCLUDE_FROM_ALL "${stem}.c++" "${stem}.hpp")
  set_source_files_properties("${stem}.c++" PROPERTIES LANGUAGE CXX COMPILE_OPTIONS -w)
  target_compile_options(${target} PRIVATE ${TROUPE_COLD_CODE_OPTIONS})
  target_include_directories(${target} SYSTEM PUBLIC "$<BUILD_INTERFACE:${root}>")
  target_link_libraries(${target} PUBLIC Troupe::client)
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON CXX_SCAN_FOR_MODULES OFF
                                             TROUPE_STRUCTS_HEADER "${stem}.hpp")
endfunction()
