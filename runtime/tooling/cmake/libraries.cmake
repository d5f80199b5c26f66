# The installed libraries. Troupe::troupe links all of them; the linker drops the unused ones.

add_library(troupe_all INTERFACE)
add_library(Troupe::troupe ALIAS troupe_all)
set_target_properties(troupe_all PROPERTIES EXPORT_NAME troupe)
# Otherwise a plugin would need the testing library on its server.
target_link_options(troupe_all INTERFACE LINKER:--as-needed)
install(TARGETS troupe_all EXPORT TroupeTargets)

# Troupe::recipes: the client, and the request structs of every shipped recipe.
add_library(troupe_recipes INTERFACE)
add_library(Troupe::recipes ALIAS troupe_recipes)
set_target_properties(troupe_recipes PROPERTIES EXPORT_NAME recipes)
target_link_libraries(troupe_recipes INTERFACE troupe_client)
target_link_libraries(troupe_all INTERFACE troupe_recipes)
install(TARGETS troupe_recipes EXPORT TroupeTargets)

# Installs TARGET, the request structs of the shipped plugin NAME, as Troupe::NAME_structs.
function(_troupe_install_structs target name)
  add_library(Troupe::${name}_structs ALIAS ${target})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${name}_structs
                                             OUTPUT_NAME troupe-${name}-structs)
  set_property(TARGET ${target} PROPERTY EXCLUDE_FROM_ALL)
  target_link_libraries(troupe_recipes INTERFACE ${target})
  add_dependencies(installed_files ${target})
  install(TARGETS ${target} EXPORT TroupeTargets
          ARCHIVE DESTINATION "${CMAKE_INSTALL_LIBDIR}" COMPONENT development)
  get_target_property(header ${target} TROUPE_STRUCTS_HEADER)
  install(FILES "${header}" DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/troupe/recipes"
          COMPONENT development)
endfunction()

# troupe_public_library(TARGET NAME [DEVELOPMENT] [SEPARATE]): installs the shared library TARGET as
# Troupe::NAME. Its file is named after TARGET, with hyphens. DEVELOPMENT: no server needs it.
# SEPARATE: it is no part of Troupe::troupe.
function(troupe_public_library target name)
  cmake_parse_arguments(PARSE_ARGV 2 arg "DEVELOPMENT;SEPARATE" "" "")
  add_library(Troupe::${name} ALIAS ${target})
  string(REPLACE "_" "-" file ${target})
  set_target_properties(
    ${target} PROPERTIES EXPORT_NAME ${name} OUTPUT_NAME ${file}
                         INSTALL_RPATH "$ORIGIN;$ORIGIN/troupe" BUILD_WITH_INSTALL_RPATH ON)
  target_compile_features(${target} PUBLIC cxx_std_23)
  # No program interposes these functions, so calls inside a library can be direct and inlined.
  target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-fno-semantic-interposition>)
  target_link_options(${target} PRIVATE $<$<CONFIG:Release>:LINKER:-Bsymbolic-functions>)
  # A symbol of a library that this one does not link must fail the build, not the first call.
  target_link_options(${target} PRIVATE ${TROUPE_REQUIRE_SYMBOLS})
  if(NOT arg_SEPARATE)
    target_link_libraries(troupe_all INTERFACE ${target})
  endif()
  add_dependencies(installed_files ${target})
  set(component runtime)
  if(arg_DEVELOPMENT)
    set(component development)
  endif()
  install(TARGETS ${target} EXPORT TroupeTargets
          LIBRARY DESTINATION "${CMAKE_INSTALL_LIBDIR}" COMPONENT ${component})
endfunction()
