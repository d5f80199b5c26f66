# Checks the options that select parts of Troupe, and sets:
#
#   TROUPE_WITH_SERVER, TROUPE_WITH_PROGRAM       whether these parts are built
#   TROUPE_BUILT_RECIPES, TROUPE_OMITTED_RECIPES  folders of plugins/
#   TROUPE_COMPLETE                               whether no part is left out

# These are for reading, and are not installed: tests build them against an installed Troupe.
set(TROUPE_EXAMPLE_PLUGINS example queue_handler seats)

function(_troupe_select_recipes)
  file(GLOB known CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}/plugins"
       "${PROJECT_SOURCE_DIR}/plugins/*/CMakeLists.txt")
  list(TRANSFORM known REPLACE "/.*" "")
  list(REMOVE_ITEM known ${TROUPE_EXAMPLE_PLUGINS})
  list(JOIN known ", " choices)
  set(advice "Set it to all, to none, or to a list of these: ${choices}.")

  string(REGEX MATCHALL "[^;, ]+" selected "${TROUPE_RECIPES}")
  if(selected STREQUAL "")
    message(FATAL_ERROR "TROUPE_RECIPES is empty. ${advice}")
  elseif(selected STREQUAL "all")
    set(selected "${known}")
  elseif(selected STREQUAL "none")
    set(selected "")
  endif()
  foreach(name IN LISTS selected)
    if(NOT name IN_LIST known)
      message(FATAL_ERROR "TROUPE_RECIPES names \"${name}\", which is not a recipe. ${advice}")
    endif()
  endforeach()
  if("dns" IN_LIST selected AND NOT "discovery" IN_LIST selected)
    if(NOT TROUPE_RECIPES STREQUAL "all")
      message(FATAL_ERROR "TROUPE_RECIPES names dns, which serves the services of the recipe "
                          "discovery. Add discovery, or remove dns.")
    endif()
    message(STATUS "Troupe leaves out dns, because plugins/discovery does not exist")
    list(REMOVE_ITEM selected dns)
    list(REMOVE_ITEM known dns)
  endif()

  list(REMOVE_DUPLICATES selected)
  list(SORT selected)
  list(REMOVE_ITEM known ${selected})
  set(TROUPE_BUILT_RECIPES "${selected}" PARENT_SCOPE)
  set(TROUPE_OMITTED_RECIPES "${known}" PARENT_SCOPE)
endfunction()

# Sets VARIABLE to the text of the deployment FILE. If the file loads the standard recipes, as
# configs/single.yaml does, the text lacks the omitted ones. Each has its component on one line.
function(troupe_read_deployment file variable)
  cmake_path(ABSOLUTE_PATH file)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${file}")
  file(READ "${file}" text)
  file(STRINGS "${PROJECT_SOURCE_DIR}/configs/single.yaml" standard REGEX "^plugins:")
  string(FIND "${text}" "${standard}" position)
  if(TROUPE_OMITTED_RECIPES AND position GREATER_EQUAL 0)
    string(REGEX MATCHALL "[a-z0-9_-]+" names "${standard}")
    list(REMOVE_ITEM names plugins ${TROUPE_OMITTED_RECIPES})
    list(JOIN names ", " names)
    string(REPLACE "${standard}" "plugins: [ ${names} ]   # selected by TROUPE_RECIPES" text
                   "${text}")
    list(JOIN TROUPE_OMITTED_RECIPES "|" omitted)
    string(REGEX REPLACE "\n[^\n]*{ type: recipe\\.(${omitted}),[^\n]*" "" text "${text}")
  endif()
  set(${variable} "${text}" PARENT_SCOPE)
endfunction()

# Sets VARIABLE to a folder with the deployment files of configs/, for the recipes that are built.
function(troupe_deployment_folder variable)
  set(folder "${PROJECT_SOURCE_DIR}/configs")
  if(TROUPE_OMITTED_RECIPES)
    file(GLOB_RECURSE names RELATIVE "${folder}" "${folder}/*.yaml")
    foreach(name IN LISTS names)
      troupe_read_deployment("${folder}/${name}" text)
      file(WRITE "${PROJECT_BINARY_DIR}/deployments/${name}" "${text}")
    endforeach()
    set(folder "${PROJECT_BINARY_DIR}/deployments")
  endif()
  set(${variable} "${folder}" PARENT_SCOPE)
endfunction()

_troupe_select_recipes()
set(TROUPE_WITH_SERVER ON)
set(TROUPE_WITH_PROGRAM ON)
set(omitted_parts "${TROUPE_OMITTED_RECIPES}")
if(TROUPE_CLIENT_ONLY OR NOT TROUPE_BUILD_PROGRAM)
  set(TROUPE_WITH_PROGRAM OFF)
  list(PREPEND omitted_parts "the program")
endif()
if(TROUPE_CLIENT_ONLY)
  set(TROUPE_WITH_SERVER OFF)
  list(PREPEND omitted_parts "the server")
endif()

set(TROUPE_COMPLETE ON)
if(omitted_parts)
  set(TROUPE_COMPLETE OFF)
  list(JOIN omitted_parts ", " omitted_parts)
  if(TROUPE_TESTS OR TROUPE_FUZZ)
    message(FATAL_ERROR "TROUPE_TESTS and TROUPE_FUZZ need all of Troupe, but this build leaves "
                        "out ${omitted_parts}. Turn them off, or configure with "
                        "-DTROUPE_RECIPES=all -DTROUPE_BUILD_PROGRAM=ON -DTROUPE_CLIENT_ONLY=OFF.")
  endif()
  message(STATUS "Troupe leaves out ${omitted_parts}")
endif()
