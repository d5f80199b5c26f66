# Compiles sources in groups (source_groups.py), each with a precompiled header: pch.hpp if the
# group uses CAF, and otherwise the much smaller plain_pch.hpp.

find_program(TROUPE_PYTHON python3 HINTS /usr/bin REQUIRED)

# Sources that use CAF compile about twice as fast this way. Targets that reach them run slower.
if(TROUPE_FUZZ)
  set(TROUPE_CAF_UNIT_OPTIONS -O0)
endif()

# Sets VARIABLE to the target that precompiles HEADER for TARGET. Many targets share it.
function(_troupe_pch_for variable target header)
  get_target_property(libraries ${target} LINK_LIBRARIES)
  set(name troupe_${header})
  if(libraries MATCHES "Catch2|test_common")
    set(name troupe_test_${header})
  endif()
  set(${variable} ${name} PARENT_SCOPE)
  if(TARGET ${name})
    return()
  endif()
  set(source "${PROJECT_BINARY_DIR}/groups/${name}.cpp")
  file(CONFIGURE OUTPUT "${source}" CONTENT "")
  add_library(${name} OBJECT EXCLUDE_FROM_ALL "${source}")
  target_link_libraries(${name} PRIVATE CAF::core PkgConfig::CAPNP nlohmann_json::nlohmann_json)
  target_include_directories(${name} PRIVATE "${PROJECT_SOURCE_DIR}/runtime/include")
  target_precompile_headers(${name} PRIVATE "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/${header}.hpp")
  target_compile_options(${name} PRIVATE ${TROUPE_CAF_UNIT_OPTIONS})
  if(name MATCHES "^troupe_test_")
    _troupe_find_catch2()
    target_link_libraries(${name} PRIVATE Catch2::Catch2)
    target_precompile_headers(${name} PRIVATE <catch2/catch.hpp>)
    target_compile_options(${name} PRIVATE ${TROUPE_TEST_OPTIONS})
  endif()
endfunction()

# Gives the sources ARGN of TARGET the plain header. CMake has one header per target, so this names
# the file itself, as only GCC allows. Code that is compiled without optimisation cannot use it.
function(_troupe_use_plain_pch target)
  get_target_property(options ${target} COMPILE_OPTIONS)
  get_target_property(libraries ${target} LINK_LIBRARIES)
  # Every object that is compiled with the header refers to KJ.
  if(NOT libraries MATCHES "[Tt]roupe|CAPNP|test_common|plugin_")
    return()
  endif()
  if(NOT TROUPE_PCH OR NOT ARGN OR options MATCHES "-O0" OR CMAKE_CONFIGURATION_TYPES
     OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU" OR CMAKE_DISABLE_PRECOMPILE_HEADERS)
    return()
  endif()
  _troupe_pch_for(pch ${target} plain_pch)
  set(header "${PROJECT_BINARY_DIR}/CMakeFiles/${pch}.dir/cmake_pch.hxx")
  # A changed source is compiled alone, and another target may have it too.
  set(here "$<STREQUAL:$<TARGET_PROPERTY:NAME>,${target}>")
  set_property(SOURCE ${ARGN} TARGET_DIRECTORY ${target} APPEND
               PROPERTY COMPILE_OPTIONS "$<${here}:-fPIC$<SEMICOLON>-include$<SEMICOLON>${header}>")
  set_property(SOURCE ${ARGN} TARGET_DIRECTORY ${target} APPEND
               PROPERTY OBJECT_DEPENDS "${header}.gch")
  add_dependencies(${target} ${pch})
endfunction()

function(_troupe_group_sources target)
  get_target_property(folder ${target} SOURCE_DIR)
  get_target_property(all ${target} SOURCES)
  set(sources)
  set(others)
  foreach(source IN LISTS all)
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY "${folder}" NORMALIZE OUTPUT_VARIABLE path)
    # A source with options of its own stays alone.
    get_source_file_property(options "${path}" TARGET_DIRECTORY ${target} COMPILE_OPTIONS)
    get_source_file_property(macros "${path}" TARGET_DIRECTORY ${target} COMPILE_DEFINITIONS)
    list(FILTER options EXCLUDE REGEX "cmake_pch|^NOTFOUND$")
    if(source MATCHES "\\.cpp$" AND NOT options AND NOT macros)
      list(APPEND sources "${path}")
    else()
      list(APPEND others "${source}")
      set_source_files_properties("${path}" TARGET_DIRECTORY ${target}
                                  PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
    endif()
  endforeach()
  if(NOT sources)
    return()
  endif()
  execute_process(
    COMMAND "${TROUPE_PYTHON}" -B "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/source_groups.py"
            "${PROJECT_BINARY_DIR}/groups/${target}" ${sources}
    OUTPUT_VARIABLE units OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(plain)
  foreach(unit IN LISTS units)
    string(REGEX REPLACE "^[a-z]+:" "" file "${unit}")
    list(APPEND others "${file}")
    if(unit MATCHES "^plain:")
      list(APPEND plain "${file}")
      set_source_files_properties("${file}" TARGET_DIRECTORY ${target}
                                  PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
    elseif(TROUPE_CAF_UNIT_OPTIONS)
      set_property(SOURCE "${file}" TARGET_DIRECTORY ${target} APPEND
                   PROPERTY COMPILE_OPTIONS ${TROUPE_CAF_UNIT_OPTIONS})
    endif()
  endforeach()
  set_target_properties(${target} PROPERTIES SOURCES "${others}")
  _troupe_use_plain_pch(${target} ${plain})
  get_target_property(options ${target} COMPILE_OPTIONS)
  if(TROUPE_PCH AND units MATCHES "(^|;)caf:" AND NOT options MATCHES "-O0")
    _troupe_pch_for(pch ${target} pch)
    target_precompile_headers(${target} REUSE_FROM ${pch})
    # GCC rejects a header that was precompiled with another -fPIC or -fPIE setting.
    target_compile_options(${target} PRIVATE -fPIC)
  endif()
  # GCC treats included sources as headers, and each source sees the headers of its neighbours.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage -Wno-shadow)
  endif()
endfunction()

# Groups the sources of every target below FOLDER that has more than one. The plugins' code and the
# generated request structs get a precompiled header even if they are a single source.
function(troupe_unity_build folder)
  get_directory_property(targets DIRECTORY "${folder}" BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(sources ${target} SOURCES)
    get_target_property(structs ${target} TROUPE_STRUCTS_HEADER)
    if(structs)
      list(FILTER sources INCLUDE REGEX "\\.c\\+\\+$")
      _troupe_use_plain_pch(${target} ${sources})
      continue()
    endif()
    list(FILTER sources INCLUDE REGEX "\\.cpp$")
    list(LENGTH sources count)
    if((count GREATER 1 AND NOT target MATCHES "_pch$") OR target MATCHES "_(code|tests)$")
      _troupe_group_sources(${target})
    endif()
  endforeach()
  get_directory_property(children DIRECTORY "${folder}" SUBDIRECTORIES)
  foreach(child IN LISTS children)
    troupe_unity_build("${child}")
  endforeach()
endfunction()
