cmake_minimum_required(VERSION 4.4)
if(NOT CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR AND NOT CMAKE_PROJECT_VERSION)
  # Otherwise project() would give Troupe's version to a parent project that has none.
  foreach(part "" _MAJOR _MINOR _PATCH _TWEAK)
    set(CMAKE_PROJECT_VERSION${part} 0)
  endforeach()
endif()
project(troupe VERSION 0.9.0 LANGUAGES CXX
        DESCRIPTION "A coordination service composed from actors")

set(TROUPE_RECIPES all CACHE STRING "The recipes to build: all, none, or a list such as lock,queue")
option(TROUPE_BUILD_PROGRAM "Build the troupe program and its commands" ON)
option(TROUPE_CLIENT_ONLY "Build only the C++ client, with the calls of TROUPE_RECIPES" OFF)
option(TROUPE_TESTS "Build the tests (needs the test packages of ./dev setup)" OFF)
option(TROUPE_FUZZ "Build the fuzz targets (clang only; use the preset fuzz)" OFF)
option(TROUPE_WERROR "Treat warnings as errors" OFF)
option(TROUPE_PCH "Use precompiled headers; OFF finds missing includes" ON)
option(TROUPE_UNITY "Compile each module as one translation unit, to build faster" ON)
option(TROUPE_QUICK_BUILD "Optimise less, to build faster" OFF)
set(TROUPE_QUICK_LEVEL g CACHE STRING "A quick build's -O level for the path of a request: g or 1")
set(TROUPE_SANITIZE "" CACHE STRING "Sanitizers for everything, such as address,undefined")
set(TROUPE_TEST_OBJECTS "" CACHE PATH "A finished build whose compiled tests this build links")

list(PREPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_SOURCE_DIR}/runtime/tooling/cmake")
include(GNUInstallDirs)
include(parts)
include(toolchain_options)
include(TroupePlugin)
include(dependencies)

set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bin")
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/lib")
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/lib")
set(TROUPE_PLUGIN_DIR "${PROJECT_BINARY_DIR}/lib/troupe/plugins")
set(TROUPE_PLUGIN_TESTS "${TROUPE_TESTS}")
# Links to the schemas of the core and of the plugins, in their installed layout.
set(TROUPE_SCHEMA_DIR "${PROJECT_BINARY_DIR}/${CMAKE_INSTALL_DATADIR}/troupe/schemas")
set(TROUPE_GENERATED_SCHEMA_DIR "${CMAKE_CURRENT_BINARY_DIR}/schemas")
troupe_deployment_folder(TROUPE_DEPLOYMENT_DIR)
file(MAKE_DIRECTORY "${TROUPE_PLUGIN_DIR}" "${TROUPE_SCHEMA_DIR}")
if(TROUPE_TESTS OR TROUPE_FUZZ)
  enable_testing()
endif()
if(NOT PROJECT_IS_TOP_LEVEL)
  include(subproject)
endif()

configure_file(runtime/tooling/cmake/version.hpp.in
               "${PROJECT_BINARY_DIR}/include/troupe/version.hpp" @ONLY)

# What is installed and says nothing else; see runtime/tooling/packaging/package.cmake.
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME runtime)

# What `./dev run` builds; plugins/ adds its targets.
add_custom_target(program_and_plugins)
add_custom_target(example_plugins)
add_custom_target(fuzz_programs)
# What `cmake --install` needs.
add_custom_target(installed_files)
add_dependencies(installed_files program_and_plugins)
include(cxx_runtime)
include(libraries)

add_subdirectory(schemas)
add_subdirectory(runtime)
add_subdirectory(actors)
add_subdirectory(plugins)
if(TROUPE_TESTS OR TROUPE_FUZZ)
  add_subdirectory(test)
endif()
include(targets)
troupe_compiled_targets(compiled_targets "${CMAKE_CURRENT_SOURCE_DIR}")
if(TROUPE_UNITY)
  include(unity)
  troupe_unity_build(${compiled_targets})
endif()
if(TROUPE_PCH AND TROUPE_WITH_SERVER) # The header includes CAF.
  include(pch)
  troupe_precompile_headers(${compiled_targets})
endif()
if(TROUPE_TESTS)
  include(test_objects)
  troupe_share_test_objects(${compiled_targets})
endif()

if(TROUPE_WITH_SERVER)
  # Running an example in the source tree leaves these folders behind.
  set(leftovers PATTERN __pycache__ EXCLUDE PATTERN build EXCLUDE PATTERN data EXCLUDE)
  set(installed_configs "${CMAKE_INSTALL_DATADIR}/troupe/configs")
  install(DIRECTORY "${TROUPE_DEPLOYMENT_DIR}/" DESTINATION "${installed_configs}"
          FILES_MATCHING PATTERN "*.yaml" ${leftovers})
  # The examples' pages are installed with the manual, to which they link.
  install(DIRECTORY configs/ DESTINATION "${installed_configs}" USE_SOURCE_PERMISSIONS
          DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE
                                WORLD_READ WORLD_EXECUTE
          PATTERN "*.yaml" EXCLUDE PATTERN README.md EXCLUDE ${leftovers})
endif()
if(PROJECT_IS_TOP_LEVEL AND TROUPE_WITH_PROGRAM)
  include(runtime/tooling/packaging/package.cmake)
endif()
