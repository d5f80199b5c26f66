# troupe_add_plugin(NAME SOURCES ... [SCHEMAS ...] [LIBRARIES ...] [TESTS ...]
#                   [COMMANDS ...] [COMMAND_LIBRARIES ...] [CONSOLE_PAGE FILE]
#                   [DEFAULT_COMPONENT YAML] [GUARD_VARIABLES PATH TOKEN] [COMMAND_NAMES ...]
#                   [STRUCTS_NAMESPACE NAMESPACE])
#
# Makes libtroupe_NAME.so, a plugin that exports nothing but its constant, from SOURCES and the
# Cap'n Proto SCHEMAS, linked with LIBRARIES. The same in Troupe's own tree and, after
# find_package(Troupe) or FetchContent, outside of it. Sources include their own headers relative to
# the folder of the CMakeLists.txt, a generated one as "schemas/NAME.capnp.h". TROUPE_PLUGIN_NAME and
# TROUPE_PLUGIN_VERSION (the project's version) are defined for the macro TROUPE_PLUGIN.
# The library embeds the compiled SCHEMAS with their doc comments, for calls in JSON.
#
# The target plugin_NAME_static is the same plugin for an application that embeds a server. It shares
# the library's object files, and is built only if another target links it.
#
# The target plugin_NAME_structs has the request structs for the SCHEMAS (see troupe_add_structs), in
# STRUCTS_NAMESPACE. A request without a mount looks for DEFAULT_COMPONENT, or else for recipe.NAME.
#
# COMMANDS are sources that add commands to `troupe` and `troupe shell` (troupe/commands/plugin.hpp).
# They become troupe_NAME_commands.so beside the plugin, linked with COMMAND_LIBRARIES, and may call
# the code in SOURCES. Target: plugin_NAME_commands. A Troupe without the program ignores them.
#
# CONSOLE_PAGE is a TypeScript or JavaScript module with the page of the plugin's recipes in the web
# console (troupe/console.d.ts). esbuild bundles it with its imports, and the library embeds it.
#
# Three arguments take effect only if the plugin is built together with the `troupe` program.
# DEFAULT_COMPONENT is an entry of `components`, which a deployment made from a zoo.cfg gets.
# GUARD_VARIABLES are the two environment variables in which `troupe NAME` passes a path and a
# fencing token to its child. `troupe multi guard` takes its defaults from them.
# COMMAND_NAMES are the top-level commands that COMMANDS add or extend, with their aliases. The
# program then loads the module for no other command.
#
# TESTS are Catch2 sources that become the program plugin_NAME_tests, with SOURCES linked in, and
# one ctest entry per case. Targets: plugin_NAME, plugin_NAME_code (the objects), plugin_NAME_tests.
#
# TROUPE_PLUGIN_DIR: where the library is built; TROUPE_PLUGIN_TESTS=OFF leaves the tests out;
# TROUPE_PLUGIN_INSTALL=OFF makes no rule that installs it beside the others; TROUPE_PLUGIN_PCH:
# headers to precompile once for each plugin and its tests.

include("${CMAKE_CURRENT_LIST_DIR}/TroupeRequire.cmake")
include("${CMAKE_CURRENT_LIST_DIR}/TroupeStructs.cmake")

function(troupe_add_plugin name)
  cmake_parse_arguments(
    PARSE_ARGV 1 arg "" "CONSOLE_PAGE;DEFAULT_COMPONENT;STRUCTS_NAMESPACE"
    "SOURCES;SCHEMAS;LIBRARIES;TESTS;COMMANDS;COMMAND_LIBRARIES;COMMAND_NAMES;GUARD_VARIABLES")
  if(arg_UNPARSED_ARGUMENTS OR NOT arg_SOURCES)
    message(FATAL_ERROR "usage: troupe_add_plugin(NAME SOURCES ... [SCHEMAS ...] "
                        "[LIBRARIES ...] [TESTS ...] [COMMANDS ...] [COMMAND_LIBRARIES ...] "
                        "[CONSOLE_PAGE FILE] [DEFAULT_COMPONENT YAML] [GUARD_VARIABLES PATH TOKEN] "
                        "[COMMAND_NAMES ...] [STRUCTS_NAMESPACE NAMESPACE])")
  endif()
  if(NOT name MATCHES "^[a-z][a-z0-9_-]*$")
    message(FATAL_ERROR "troupe_add_plugin: \"${name}\" is not a plugin's name; "
                        "it is a lower-case letter and then a-z, 0-9, _ and -")
  endif()

  # The search for modules adds flags that clangd rejects, and a step for each source.
  if(NOT DEFINED CMAKE_CXX_SCAN_FOR_MODULES)
    set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
  endif()

  if(arg_SCHEMAS AND NOT TARGET plugin_${name}_structs)
    set(options)
    if(arg_STRUCTS_NAMESPACE)
      list(APPEND options NAMESPACE "${arg_STRUCTS_NAMESPACE}")
    endif()
    if("${arg_DEFAULT_COMPONENT}" MATCHES "[{, ]mount: *[\"']?([^ ,}\"']+)")
      list(APPEND options MOUNT "${CMAKE_MATCH_1}")
    endif()
    if("${arg_DEFAULT_COMPONENT}" MATCHES "^ *([^ :]+) *:.*[{, ]type: *[\"']?([^ ,}\"']+)")
      list(APPEND options COMPONENT "${CMAKE_MATCH_1}" TYPE "${CMAKE_MATCH_2}")
    else()
      list(APPEND options COMPONENT "${name}" TYPE "recipe.${name}")
    endif()
    troupe_add_structs(plugin_${name}_structs NAME ${name} ${options} SCHEMAS ${arg_SCHEMAS})
    if(TROUPE_PLUGIN_SHIPPED)
      _troupe_install_structs(plugin_${name}_structs ${name})
    endif()
  endif()
  if(NOT TARGET Troupe::server)
    if(NOT TROUPE_PLUGIN_SHIPPED)
      message(WARNING "The plugin ${name} gets only its request structs, because Troupe was "
                      "configured with TROUPE_CLIENT_ONLY. Turn that off to build the plugin, or "
                      "call troupe_add_structs instead.")
    endif()
    return()
  endif()

  if(NOT TROUPE_PLUGIN_SDK)
    set(TROUPE_PLUGIN_SDK Troupe::troupe)
  endif()
  if(NOT DEFINED TROUPE_PLUGIN_DIR)
    set(TROUPE_PLUGIN_DIR "${CMAKE_BINARY_DIR}/plugins")
  endif()
  if(NOT DEFINED TROUPE_PLUGIN_TESTS AND DEFINED BUILD_TESTING)
    set(TROUPE_PLUGIN_TESTS "${BUILD_TESTING}")
  endif()
  set(code plugin_${name}_code)
  _troupe_add_objects(${name} ${code} ${arg_SOURCES})
  target_link_libraries(${code} PUBLIC ${TROUPE_PLUGIN_SDK} ${arg_LIBRARIES})
  _troupe_add_schemas(${code} PUBLIC ${arg_SCHEMAS})
  if(TROUPE_PLUGIN_PCH)
    target_precompile_headers(${code} PRIVATE ${TROUPE_PLUGIN_PCH})
  endif()
  _troupe_add_module(plugin_${name} libtroupe_${name} plugin_exports.map ${code})
  _troupe_embed_schemas(plugin_${name} ${arg_SCHEMAS})
  set(page "")
  if(arg_CONSOLE_PAGE)
    set(page "${CMAKE_CURRENT_BINARY_DIR}/generated/${name}_page.js")
    _troupe_bundle("${arg_CONSOLE_PAGE}" "${page}")
    _troupe_embed_files(plugin_${name} troupe_embedded_page "${page}")
  endif()
  _troupe_add_static(${name} "${arg_SCHEMAS}" "${page}")

  if(arg_COMMANDS AND TARGET Troupe::commands)
    set(commands plugin_${name}_commands)
    _troupe_add_objects(${name} ${commands}_code ${arg_COMMANDS})
    target_link_libraries(${commands}_code PUBLIC ${code} Troupe::commands ${arg_COMMAND_LIBRARIES})
    target_compile_options(${commands}_code PRIVATE ${TROUPE_COLD_CODE_OPTIONS})
    _troupe_add_module(${commands} troupe_${name}_commands command_exports.map ${commands}_code
                       ${code})
    target_link_options(${commands} PRIVATE LINKER:--gc-sections)
  endif()

  if(arg_DEFAULT_COMPONENT AND TARGET troupe_plugin_defaults)
    set_property(TARGET troupe_plugin_defaults APPEND_STRING
                 PROPERTY DEFAULT_COMPONENTS "${name}: { ${arg_DEFAULT_COMPONENT} }, ")
  endif()
  if(TROUPE_PLUGIN_SHIPPED AND "${arg_DEFAULT_COMPONENT}" MATCHES "^ *([a-z0-9_-]+) *:")
    set_property(TARGET troupe_startup APPEND_STRING
                 PROPERTY PLUGINS_BY_COMPONENT "{\"${CMAKE_MATCH_1}\", \"${name}\"}, ")
  endif()
  if(arg_COMMAND_NAMES AND TARGET troupe_plugin_defaults)
    list(JOIN arg_COMMAND_NAMES "," names)
    set_property(TARGET troupe_plugin_defaults APPEND_STRING
                 PROPERTY COMMAND_NAMES "troupe_${name}_commands.so,${names} ")
  endif()
  if(arg_GUARD_VARIABLES AND TARGET troupe_plugin_defaults)
    list(POP_FRONT arg_GUARD_VARIABLES path token)
    set_target_properties(
      troupe_plugin_defaults PROPERTIES GUARD_PLUGIN "${name}" GUARD_PATH_VARIABLE "${path}"
                                        GUARD_TOKEN_VARIABLE "${token}")
  endif()

  if(arg_TESTS AND (NOT DEFINED TROUPE_PLUGIN_TESTS OR TROUPE_PLUGIN_TESTS))
    _troupe_add_plugin_tests(${name} ${arg_TESTS})
    _troupe_embed_schemas(plugin_${name}_tests ${arg_SCHEMAS})
  endif()
endfunction()

function(_troupe_add_objects name target)
  add_library(${target} OBJECT ${ARGN})
  target_compile_features(${target} PUBLIC cxx_std_23)
  target_include_directories(${target} PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}")
  target_compile_definitions(${target} PRIVATE "TROUPE_PLUGIN_NAME=\"${name}\""
                                               "TROUPE_PLUGIN_VERSION=\"${PROJECT_VERSION}\"")
  set_target_properties(${target} PROPERTIES CXX_VISIBILITY_PRESET hidden
                                             VISIBILITY_INLINES_HIDDEN ON POSITION_INDEPENDENT_CODE ON)
endfunction()

# Makes plugin_NAME_static. Its symbols contain the name, so that a program can link several plugins.
function(_troupe_add_static name schemas page_file)
  set(library plugin_${name}_static)
  string(REPLACE "-" "D" id "${name}") # No name has a capital.
  target_compile_definitions(plugin_${name}_code PRIVATE TROUPE_PLUGIN_ID=troupe_plugin_${id})
  add_library(${library} STATIC EXCLUDE_FROM_ALL)
  set(schema nullptr)
  set(page nullptr)
  if(schemas)
    set(schema troupe_schema_${id})
    _troupe_embed_schemas_as(${library} ${schema} ${schemas})
  endif()
  if(page_file)
    set(page troupe_page_${id})
    _troupe_embed_files(${library} ${page} "${page_file}")
  endif()
  # `troupe check` needs the shared library, and two targets must not bundle the page at once.
  add_dependencies(${library} plugin_${name})
  set(source "${CMAKE_CURRENT_BINARY_DIR}/generated/${library}.c++")
  configure_file("${CMAKE_CURRENT_FUNCTION_LIST_DIR}/linked_plugin.cpp.in" "${source}" @ONLY)
  set_source_files_properties("${source}" PROPERTIES LANGUAGE CXX SKIP_PRECOMPILE_HEADERS ON)
  target_sources(${library} PRIVATE "${source}")
  target_link_libraries(${library} PUBLIC plugin_${name}_code)
  # No code of the application refers to the registration.
  target_link_options(${library} INTERFACE "LINKER:--undefined=troupe_linked_${id}")
  set_target_properties(${library} PROPERTIES POSITION_INDEPENDENT_CODE ON)
endfunction()

# Links the object libraries ARGN into FILE.so, which exports what the version script MAP names.
function(_troupe_add_module library file map)
  set(exports "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/${map}")
  add_library(${library} MODULE)
  target_link_libraries(${library} PRIVATE ${ARGN})
  # The map also hides what the standard library's headers mark as visible.
  target_link_options(${library} PRIVATE "LINKER:--version-script=${exports}")
  # clang leaves its sanitizers to the program, and another project may use them.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" OR TROUPE_REQUIRE_SYMBOLS)
    target_link_options(${library} PRIVATE LINKER:-z,defs)
  endif()
  set_target_properties(
    ${library}
    PROPERTIES PREFIX ""
               OUTPUT_NAME ${file}
               SUFFIX .so
               LINKER_LANGUAGE CXX
               LINK_DEPENDS "${exports}"
               LIBRARY_OUTPUT_DIRECTORY "${TROUPE_PLUGIN_DIR}"
               INSTALL_RPATH "$ORIGIN/../.."
               INSTALL_RPATH_USE_LINK_PATH ON)
  if(NOT DEFINED TROUPE_PLUGIN_INSTALL OR TROUPE_PLUGIN_INSTALL)
    include(GNUInstallDirs)
    install(TARGETS ${library} LIBRARY DESTINATION "${CMAKE_INSTALL_LIBDIR}/troupe/plugins")
    if(TARGET program_and_plugins)
      add_dependencies(program_and_plugins ${library})
    endif()
  elseif(TARGET example_plugins)
    add_dependencies(example_plugins ${library})
  endif()
endfunction()

# troupe_publish_schema(FILE VARIABLE): installs a plugin's schema beside Troupe's own, for the
# plugin's clients. VARIABLE receives the path to compile, from which the schema can import Troupe's
# schemas as neighbours.
function(troupe_publish_schema file variable)
  cmake_path(ABSOLUTE_PATH file NORMALIZE)
  cmake_path(GET file FILENAME name)
  include(GNUInstallDirs)
  set(folder "${CMAKE_BINARY_DIR}/${CMAKE_INSTALL_DATADIR}/troupe/schemas")
  if(TARGET troupe_schemas) # Troupe is part of this build, so its schema folder is writable.
    set(folder "${TROUPE_SCHEMA_DIR}")
  elseif(NOT folder STREQUAL TROUPE_SCHEMA_DIR)
    file(MAKE_DIRECTORY "${folder}")
    foreach(neighbour recipe.capnp coordination.capnp)
      file(CREATE_LINK "${TROUPE_SCHEMA_DIR}/${neighbour}" "${folder}/${neighbour}" SYMBOLIC)
    endforeach()
  endif()
  file(CREATE_LINK "${file}" "${folder}/${name}" SYMBOLIC)
  install(FILES "${file}" DESTINATION "${CMAKE_INSTALL_DATADIR}/troupe/schemas"
          COMPONENT development)
  set(${variable} "${folder}/${name}" PARENT_SCOPE)
endfunction()

# For client programs: compiles schemas, which may be those of ${TROUPE_SCHEMA_DIR}, into a target.
# Their headers are included as <schemas/NAME.capnp.h>. With PRIVATE, the targets that link this one
# do not see them.
function(troupe_add_schemas target)
  cmake_parse_arguments(PARSE_ARGV 1 arg PRIVATE "" "")
  set(scope PUBLIC)
  if(arg_PRIVATE)
    set(scope PRIVATE)
  endif()
  _troupe_add_schemas(${target} ${scope} ${arg_UNPARSED_ARGUMENTS})
endfunction()

# Compiles schemas into a target; each may import its neighbours, and Troupe's as "/NAME.capnp".
function(_troupe_add_schemas target scope)
  set(folder "${CMAKE_CURRENT_BINARY_DIR}/generated")
  set(headers)
  foreach(schema IN LISTS ARGN)
    find_program(CAPNP_EXECUTABLE capnp REQUIRED)
    find_program(CAPNPC_CXX_EXECUTABLE capnpc-c++ REQUIRED)
    cmake_path(ABSOLUTE_PATH schema NORMALIZE)
    cmake_path(GET schema PARENT_PATH from)
    cmake_path(GET schema FILENAME file)
    set(stem "${folder}/schemas/${file}")
    file(MAKE_DIRECTORY "${folder}/schemas")
    add_custom_command(
      OUTPUT "${stem}.c++" "${stem}.h"
      COMMAND "${CAPNP_EXECUTABLE}" compile "-o${CAPNPC_CXX_EXECUTABLE}:${folder}/schemas"
              "--src-prefix=${from}" "-I${TROUPE_SCHEMA_DIR}" "${schema}"
      DEPENDS "${schema}"
      COMMENT "Compiling schema ${file}"
      VERBATIM)
    # Such a source compiles in less time than a precompiled header costs.
    set_source_files_properties("${stem}.c++" PROPERTIES LANGUAGE CXX COMPILE_OPTIONS -w
                                                         SKIP_PRECOMPILE_HEADERS ON)
    target_sources(${target} PRIVATE "${stem}.h")
    # A plugin takes the code for Troupe's own schemas from the client library.
    if(NOT target MATCHES "^plugin_.*_code$"
       OR NOT schema MATCHES "/troupe/schemas/(coordination|recipe)\\.capnp$")
      target_sources(${target} PRIVATE "${stem}.c++")
    endif()
    list(APPEND headers "${stem}.h")
    # Headers of imported schemas are included by their bare names.
    target_include_directories(${target} SYSTEM ${scope} "${folder}" "${folder}/schemas")
  endforeach()
  if(ARGN)
    # By itself, for who reads the sources without building anything.
    add_custom_target(${target}_schemas DEPENDS ${headers})
    add_dependencies(${target} ${target}_schemas)
  endif()
endfunction()

# Defines troupe_embedded_schema (troupe/sdk/embedded_schema.hpp) in TARGET for the schemas ARGN.
function(_troupe_embed_schemas target)
  if(ARGN)
    _troupe_embed_schemas_as(${target} troupe_embedded_schema ${ARGN})
  endif()
endfunction()

function(_troupe_embed_schemas_as target symbol)
  set(schemas)
  foreach(schema IN LISTS ARGN)
    cmake_path(ABSOLUTE_PATH schema NORMALIZE)
    list(APPEND schemas "${schema}")
  endforeach()
  set(script "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/embed_schemas.cmake")
  set(source "${CMAKE_CURRENT_BINARY_DIR}/generated/${target}_embedded_schema.c++")
  add_custom_command(
    OUTPUT "${source}"
    COMMAND "${CMAKE_COMMAND}" "-DCAPNP=${CAPNP_EXECUTABLE}" "-DIMPORTS=${TROUPE_SCHEMA_DIR}"
            "-DSCHEMAS=${schemas}" "-DSYMBOL=${symbol}" "-DOUTPUT=${source}" -P "${script}"
    DEPENDS ${schemas} "${script}"
    COMMENT "Embedding the schemas of ${target}"
    VERBATIM)
  set_source_files_properties("${source}" PROPERTIES LANGUAGE CXX SKIP_PRECOMPILE_HEADERS ON)
  target_sources(${target} PRIVATE "${source}")
endfunction()

# Bundles the script or style sheet ENTRY into OUTPUT. A change to any such file in or below the
# folder of ENTRY repeats that.
function(_troupe_bundle entry output)
  find_program(ESBUILD_EXECUTABLE esbuild)
  if(NOT ESBUILD_EXECUTABLE AND NOT TROUPE_WITH_SERVER) # Troupe's own build has reported it.
    message(FATAL_ERROR "esbuild is needed to bundle ${entry}; install the package esbuild")
  endif()
  cmake_path(ABSOLUTE_PATH entry NORMALIZE)
  cmake_path(GET entry PARENT_PATH folder)
  file(GLOB_RECURSE inputs CONFIGURE_DEPENDS "${folder}/*.ts" "${folder}/*.js" "${folder}/*.css")
  # The build folder may lie below that of ENTRY.
  list(FILTER inputs EXCLUDE REGEX "/CMakeFiles/|/generated/[^/]*$")
  add_custom_command(
    OUTPUT "${output}"
    COMMAND "${ESBUILD_EXECUTABLE}" "${entry}" --bundle --minify --format=esm --target=es2020
            --log-level=warning "--outfile=${output}"
    DEPENDS "${entry}" ${inputs}
    COMMENT "Bundling ${entry}"
    VERBATIM)
endfunction()

# Defines in TARGET one function per entry of SYMBOLS, which returns that entry of FILES.
function(_troupe_embed_files target symbols files)
  set(script "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/embed_files.cmake")
  set(source "${CMAKE_CURRENT_BINARY_DIR}/generated/${target}_embedded_files.c++")
  add_custom_command(
    OUTPUT "${source}"
    COMMAND "${CMAKE_COMMAND}" "-DSYMBOLS=${symbols}" "-DFILES=${files}" "-DOUTPUT=${source}"
            -P "${script}"
    DEPENDS ${files} "${script}"
    COMMENT "Embedding the console files of ${target}"
    VERBATIM)
  set_source_files_properties("${source}" PROPERTIES LANGUAGE CXX SKIP_PRECOMPILE_HEADERS ON)
  target_sources(${target} PRIVATE "${source}")
endfunction()

# Finds Catch2 2.13 or 3. Tests include <catch2/catch.hpp> with both.
function(_troupe_find_catch2)
  find_package(Catch2 QUIET)
  if(NOT Catch2_FOUND)
    message(FATAL_ERROR "The tests need Catch2, which CMake did not find. Install it (on Debian: "
                        "apt install catch2), or add its prefix to CMAKE_PREFIX_PATH. To build "
                        "without the tests, configure with -DBUILD_TESTING=OFF")
  elseif(Catch2_VERSION VERSION_LESS 2.13)
    message(FATAL_ERROR "The tests need Catch2 2.13 or later, but found ${Catch2_VERSION}")
  elseif(Catch2_VERSION VERSION_GREATER_EQUAL 3)
    target_include_directories(Catch2::Catch2
                               INTERFACE "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/catch2_v3")
  endif()
  set_property(GLOBAL PROPERTY TROUPE_CATCH2_VERSION ${Catch2_VERSION})
endfunction()

function(_troupe_add_plugin_tests name)
  _troupe_find_catch2()
  set(tests plugin_${name}_tests)
  add_executable(${tests} ${ARGN})
  target_link_libraries(${tests} PRIVATE plugin_${name}_code Troupe::troupe Catch2::Catch2WithMain)
  if(TARGET plugin_${name}_commands_code)
    target_link_libraries(${tests} PRIVATE plugin_${name}_commands_code)
  endif()
  target_compile_options(${tests} PRIVATE ${TROUPE_TEST_OPTIONS})
  if(TROUPE_PLUGIN_PCH)
    # A compiler accepts the plugin's precompiled header only with the options that made it.
    target_precompile_headers(${tests} REUSE_FROM plugin_${name}_code)
    target_compile_definitions(${tests}
                               PRIVATE "$<TARGET_PROPERTY:plugin_${name}_code,COMPILE_DEFINITIONS>")
    target_compile_options(${tests} PRIVATE -fPIC -fvisibility=hidden -fvisibility-inlines-hidden)
  endif()
  set_property(GLOBAL APPEND PROPERTY TROUPE_PLUGIN_TEST_PROGRAMS ${tests})
  _troupe_add_cases(${tests} "plugin:${name}:" unit)
endfunction()

# One ctest entry per Catch2 case. Under sanitizers a process takes longer to start than most cases
# take to run, so there all unit tests of a program are one entry, without the long and hidden ones.
# ThreadSanitizer is the exception: each suppressed report slows the rest of its process, and a
# child cannot start a thread if an earlier case has left one in the parent.
function(_troupe_add_cases program prefix label)
  set_property(GLOBAL APPEND PROPERTY TROUPE_CASE_PROGRAMS ${program} "${prefix}" ${label})
  set(properties LABELS ${label} TIMEOUT 600 ENVIRONMENT "${TROUPE_TEST_ENVIRONMENT}")
  if(CMAKE_PROJECT_NAME STREQUAL "troupe") # ./dev gives ctest two slots for each processor.
    list(APPEND properties PROCESSORS 2)
  endif()
  if(TROUPE_SANITIZE)
    list(APPEND properties TIMEOUT 3600)
  endif()
  if(TROUPE_SANITIZE AND NOT TROUPE_SANITIZE STREQUAL "thread" AND label STREQUAL "unit")
    set(entry "${prefix}all")
    if(TEST "${entry}") # Several programs can share a prefix.
      string(APPEND entry " of ${program}")
    endif()
    add_test(NAME "${entry}" COMMAND ${program} "~[long]~[.]"
             WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
    set_tests_properties("${entry}" PROPERTIES ${properties} COST 100)
    return()
  endif()
  if(label STREQUAL "simulation") # the long ones first, or one processor has nothing to do at the end
    list(APPEND properties COST 50)
  endif()
  set(cases "${CMAKE_CURRENT_BINARY_DIR}/${program}_cases.cmake")
  get_property(version GLOBAL PROPERTY TROUPE_CATCH2_VERSION)
  add_custom_command(
    TARGET ${program} POST_BUILD
    BYPRODUCTS "${cases}"
    COMMAND "${CMAKE_COMMAND}" "-DPROGRAM=$<TARGET_FILE:${program}>" "-DPREFIX=${prefix}"
            "-DFOLDER=${PROJECT_SOURCE_DIR}" "-DPROPERTIES=${properties}" "-DOUTPUT=${cases}"
            "-DCATCH2_VERSION=${version}"
            -P "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/TroupeTestCases.cmake"
    VERBATIM)
  # A program that was not built appears as one failing entry.
  set(entries "${CMAKE_CURRENT_BINARY_DIR}/${program}_entries.cmake")
  file(CONFIGURE OUTPUT "${entries}" @ONLY CONTENT [[
include("@cases@" OPTIONAL RESULT_VARIABLE built)
if(NOT built)
  add_test(@program@_NOT_BUILT @program@_NOT_BUILT)
endif()
]])
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES "${entries}")
endfunction()
