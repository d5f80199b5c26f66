# The libraries and the program. ARCHITECTURE.md says what belongs in which.

# Sets VARIABLE to the sources below the given folders.
function(sources_below variable)
  list(TRANSFORM ARGN PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/")
  list(TRANSFORM ARGN APPEND "/*.cpp")
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${ARGN})
  set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# libtroupe-client.so: native sessions. It links no server code.
sources_below(sources base client/cpp)
list(FILTER sources EXCLUDE REGEX "/runtime/base/(adapter|config|observe)/[^/]+$")
add_library(troupe_client SHARED ${sources})
troupe_public_library(troupe_client client)
target_include_directories(
  troupe_client
  PUBLIC "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>"
         "$<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>"
  PRIVATE "${PROJECT_SOURCE_DIR}")
target_include_directories(troupe_client SYSTEM
                           PUBLIC "$<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/include>")
# CMake adds a link directory to the run path, here for the programs of a parent project.
target_link_directories(troupe_client INTERFACE "$<BUILD_INTERFACE:${TROUPE_RUNTIME_DIR}>")
target_link_libraries(troupe_client PUBLIC PkgConfig::CAPNP Threads::Threads
                      PRIVATE troupe_client_schemas OpenSSL::SSL OpenSSL::Crypto
                              nlohmann_json::nlohmann_json)

# The generator of request structs, which troupe_add_structs runs. It links none of Troupe's libraries.
sources_below(sources tooling/generator)
add_executable(troupe_struct_generator ${sources})
add_executable(Troupe::struct_generator ALIAS troupe_struct_generator)
target_include_directories(troupe_struct_generator PRIVATE "${PROJECT_SOURCE_DIR}")
target_link_libraries(troupe_struct_generator PRIVATE PkgConfig::CAPNP)
target_compile_options(troupe_struct_generator PRIVATE ${TROUPE_UNOPTIMISED})
set_target_properties(
  troupe_struct_generator
  PROPERTIES OUTPUT_NAME troupe-structs
             EXPORT_NAME struct_generator
             INSTALL_RPATH "$ORIGIN"
             RUNTIME_OUTPUT_DIRECTORY "${TROUPE_RUNTIME_DIR}")
add_dependencies(installed_files troupe_struct_generator)
install(TARGETS troupe_struct_generator EXPORT TroupeTargets
        RUNTIME DESTINATION "${CMAKE_INSTALL_LIBDIR}/troupe" COMPONENT development)

install(DIRECTORY include/ DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" COMPONENT development
        FILES_MATCHING PATTERN "*.hpp" PATTERN "*.h" PATTERN "*.d.ts")
install(FILES "${PROJECT_BINARY_DIR}/include/troupe/version.hpp"
        DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/troupe" COMPONENT development)

# find_package(Troupe)
include(CMakePackageConfigHelpers)
set(package_folder "${CMAKE_INSTALL_LIBDIR}/cmake/Troupe")
set(TROUPE_INSTALLED_SCHEMAS "${CMAKE_INSTALL_DATADIR}/troupe/schemas")
set(TROUPE_INSTALLED_PROGRAM "${CMAKE_INSTALL_BINDIR}/troupe")
configure_package_config_file(
  tooling/cmake/TroupeConfig.cmake.in "${CMAKE_CURRENT_BINARY_DIR}/TroupeConfig.cmake"
  INSTALL_DESTINATION "${package_folder}"
  PATH_VARS TROUPE_INSTALLED_SCHEMAS TROUPE_INSTALLED_PROGRAM)
write_basic_package_version_file("${CMAKE_CURRENT_BINARY_DIR}/TroupeConfigVersion.cmake"
                                 COMPATIBILITY SameMajorVersion)
install(EXPORT TroupeTargets NAMESPACE Troupe:: DESTINATION "${package_folder}"
        COMPONENT development)
set(package_modules FindCAF.cmake TroupePlugin.cmake plugin_exports.map command_exports.map
                    TroupeTestCases.cmake embed_schemas.cmake embed_files.cmake TroupeStructs.cmake
                    linked_plugin.cpp.in capnp_prelude.cmake capnp_prelude.hpp TroupeRequire.cmake
                    TroupeCompiler.cmake)
list(TRANSFORM package_modules PREPEND tooling/cmake/)
install(FILES ${package_modules} "${CMAKE_CURRENT_BINARY_DIR}/TroupeConfig.cmake"
              "${CMAKE_CURRENT_BINARY_DIR}/TroupeConfigVersion.cmake"
        DESTINATION "${package_folder}" COMPONENT development)
install(DIRECTORY tooling/cmake/caf_0_17 tooling/cmake/capnp_0_9 tooling/cmake/catch2_v3
        DESTINATION "${package_folder}" COMPONENT development)

if(NOT TROUPE_WITH_SERVER)
  return()
endif()

# What plugins and the program must have in common: the public headers that cross the border.
set(sdk_folders adapter base client commands config roles sdk)
list(TRANSFORM sdk_folders PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/include/troupe/")
set(sdk_headers)
foreach(folder IN LISTS sdk_folders)
  file(GLOB_RECURSE headers CONFIGURE_DEPENDS "${folder}/*.hpp" "${folder}/*.h")
  list(APPEND sdk_headers ${headers})
endforeach()
set(sdk_abi_header "${PROJECT_BINARY_DIR}/include/troupe/sdk_abi.hpp")
set(sdk_abi_script "${CMAKE_CURRENT_SOURCE_DIR}/tooling/cmake/sdk_abi.cmake")
add_custom_command(
  OUTPUT "${sdk_abi_header}"
  COMMAND "${CMAKE_COMMAND}" "-DVERSION=${PROJECT_VERSION}" "-DFOLDERS=${sdk_folders}"
          "-DOUTPUT=${sdk_abi_header}" -P "${sdk_abi_script}"
  DEPENDS ${sdk_headers} "${sdk_abi_script}"
  COMMENT "Hashing the public headers"
  VERBATIM)
install(FILES "${sdk_abi_header}" DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/troupe"
        COMPONENT development)

# libtroupe.so: the server and the SDK. ../actors adds the built-in components.
sources_below(sources base/adapter server/embed base/observe server/reactor sdk)
add_library(troupe SHARED ${sources})
troupe_public_library(troupe server)
target_include_directories(troupe PRIVATE "${PROJECT_SOURCE_DIR}")
# libstdc++ would otherwise turn its assertions on in unoptimised code, which compiles more slowly.
target_compile_definitions(troupe INTERFACE _GLIBCXX_NO_ASSERTIONS)
# The public headers need only these; our own tests look inside and need all.
target_link_libraries(troupe PUBLIC troupe_client CAF::core $<BUILD_INTERFACE:troupe_dependencies>
                      PRIVATE troupe_schemas simdjson::simdjson)

# The part of libtroupe.so that reads deployments and starts them.
sources_below(sources server/compose base/config server/plugin)
# A start can restore its data directory. The offline tools and the simulator share that code.
set(directory_sources backup_file.cpp directory_owner.cpp history_swap.cpp machine_ports.cpp
                      new_directory.cpp pending_file.cpp restore.cpp restore_at_start.cpp
                      restore_source.cpp revocations.cpp stored_history.cpp stored_tree.cpp)
list(TRANSFORM directory_sources PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/server/offline/")
# troupe_add_plugin sets the property that the template reads.
set(names_source "${CMAKE_CURRENT_BINARY_DIR}/generated/default_names.cpp")
file(GENERATE OUTPUT "${names_source}" INPUT server/plugin/default_names.cpp.in)
add_library(troupe_startup OBJECT ${sources} ${directory_sources} "${names_source}")
add_custom_target(troupe_sdk_abi DEPENDS "${sdk_abi_header}")
add_dependencies(troupe_startup troupe_sdk_abi)
add_dependencies(troupe troupe_sdk_abi)
target_include_directories(troupe_startup PRIVATE "${PROJECT_SOURCE_DIR}")
target_link_libraries(troupe_startup PRIVATE troupe_client troupe_dependencies)
target_compile_options(troupe_startup PRIVATE ${TROUPE_COLD_CODE_OPTIONS})
target_link_libraries(troupe PRIVATE troupe_startup)

# libtroupe-testing.so: the simulator.
sources_below(sources testing)
add_library(troupe_testing SHARED ${sources})
troupe_public_library(troupe_testing testing DEVELOPMENT)
target_include_directories(troupe_testing PRIVATE "${PROJECT_SOURCE_DIR}")
target_link_libraries(troupe_testing PUBLIC troupe PRIVATE nlohmann_json::nlohmann_json)

if(NOT TROUPE_WITH_PROGRAM)
  return()
endif()

# libtroupe-commands.so: what the commands of the program and of plugins share.
sources_below(sources program/commands)
add_library(troupe_commands SHARED ${sources})
troupe_public_library(troupe_commands commands)
add_dependencies(troupe_commands troupe_sdk_abi)
target_include_directories(troupe_commands PRIVATE "${PROJECT_SOURCE_DIR}")
# It does not link CAF, but the plugins' fingerprint reads CAF's version.
target_include_directories(troupe_commands SYSTEM
                           PRIVATE "$<TARGET_PROPERTY:CAF::core,INTERFACE_INCLUDE_DIRECTORIES>")
target_link_libraries(troupe_commands PUBLIC troupe_client PRIVATE nlohmann_json::nlohmann_json)
target_compile_options(troupe_commands PRIVATE ${TROUPE_COLD_CODE_OPTIONS})

# The plugins' declarations. troupe_add_plugin sets the properties that the template reads.
set(defaults_source "${CMAKE_CURRENT_BINARY_DIR}/generated/plugin_defaults.c++")
add_library(troupe_plugin_defaults STATIC "${defaults_source}")
target_include_directories(troupe_plugin_defaults PRIVATE "${PROJECT_SOURCE_DIR}")
file(GENERATE OUTPUT "${defaults_source}" INPUT program/cli/plugin_defaults.cpp.in)

# The translation of ZooKeeper's configuration. Its tests and its fuzz target link it alone.
sources_below(zoo_cfg_sources program/cli/zoo_cfg)
list(FILTER zoo_cfg_sources EXCLUDE REGEX "/commands\\.cpp$")
add_library(troupe_zoo_cfg STATIC ${zoo_cfg_sources})
target_include_directories(troupe_zoo_cfg PUBLIC "${PROJECT_SOURCE_DIR}")
target_link_libraries(troupe_zoo_cfg PUBLIC troupe PRIVATE troupe_plugin_defaults)
target_compile_options(troupe_zoo_cfg PRIVATE ${TROUPE_COLD_CODE_OPTIONS})

# The command line and the offline tools. Only the program and its tests link them.
sources_below(sources program/cli server/offline)
set(program_sources "${CMAKE_CURRENT_SOURCE_DIR}/program/cli/main.cpp"
                    "${CMAKE_CURRENT_SOURCE_DIR}/program/cli/prompt.cpp")
set(allocator_source "${CMAKE_CURRENT_SOURCE_DIR}/program/cli/allocator.cpp")
list(REMOVE_ITEM sources ${program_sources} ${allocator_source} ${zoo_cfg_sources}
     ${directory_sources})
# `troupe migrate` adapts the package's unit.
set(unit_source "${CMAKE_CURRENT_BINARY_DIR}/generated/packaged_unit.cpp")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
                                       tooling/packaging/troupe-zookeeper.service)
file(READ tooling/packaging/troupe-zookeeper.service packaged_unit)
configure_file(program/cli/migrate/packaged_unit.cpp.in "${unit_source}" @ONLY)
# `troupe completion` and `troupe help --format man` print these files.
set(help_source "${CMAKE_CURRENT_BINARY_DIR}/generated/help_files.cpp")
foreach(name completion.bash completion.zsh frame.man)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS program/cli/help/${name})
  file(READ program/cli/help/${name} help_file_${name})
endforeach()
configure_file(program/cli/help/help_files.cpp.in "${help_source}" @ONLY)
# `troupe init` writes these files for each member.
set(member_source "${CMAKE_CURRENT_BINARY_DIR}/generated/member_files.cpp")
troupe_read_deployment(program/cli/security/member.yaml member_file_member.yaml)
foreach(path program/cli/security/install.sh tooling/packaging/troupe.service)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${path})
  get_filename_component(name ${path} NAME)
  file(READ ${path} member_file_${name})
endforeach()
configure_file(program/cli/security/member_files.cpp.in "${member_source}" @ONLY)
add_library(troupe_cli STATIC ${sources} "${unit_source}" "${help_source}" "${member_source}")
target_include_directories(troupe_cli PUBLIC "${PROJECT_SOURCE_DIR}")
target_link_libraries(troupe_cli PUBLIC troupe troupe_commands PRIVATE CLI11::CLI11)
target_link_libraries(troupe_cli PRIVATE ZLIB::ZLIB "${SNAPPY_LIBRARY}")
target_include_directories(troupe_cli SYSTEM PRIVATE "${SNAPPY_INCLUDE_DIR}")
target_link_libraries(troupe_cli PRIVATE troupe_zoo_cfg troupe_plugin_defaults)
target_compile_options(troupe_cli PRIVATE ${TROUPE_COLD_CODE_OPTIONS})
# CLI11 is most of the time that a command takes to start, so this source is always optimised.
set_source_files_properties(
  program/cli/parser.cpp PROPERTIES COMPILE_OPTIONS "-g0;$<$<CONFIG:Release>:-O1>"
                                    SKIP_PRECOMPILE_HEADERS ON)

# The program finds its templates and deployment files from its own place, installed or not.
set_source_files_properties(
  program/cli/shipped_file.cpp PROPERTIES COMPILE_DEFINITIONS
                                          "TROUPE_SHIPPED_FILES=\"../${CMAKE_INSTALL_DATADIR}/troupe\"")
file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/${CMAKE_INSTALL_DATADIR}/troupe")
file(CREATE_LINK "${CMAKE_CURRENT_SOURCE_DIR}/program/cli/skeleton"
     "${PROJECT_BINARY_DIR}/${CMAKE_INSTALL_DATADIR}/troupe/skeleton" SYMBOLIC)
file(CREATE_LINK "${TROUPE_DEPLOYMENT_DIR}"
     "${PROJECT_BINARY_DIR}/${CMAKE_INSTALL_DATADIR}/troupe/configs" SYMBOLIC)
install(DIRECTORY program/cli/skeleton DESTINATION "${CMAKE_INSTALL_DATADIR}/troupe"
        COMPONENT development)

add_executable(troupe_program ${program_sources})
target_link_libraries(troupe_program PRIVATE troupe_cli PkgConfig::LIBEDIT)
target_compile_options(troupe_program PRIVATE ${TROUPE_COLD_CODE_OPTIONS})
# Only the program links mimalloc. A sanitizer has an allocator of its own.
if(NOT TROUPE_SANITIZE AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
  _troupe_require_package(program mimalloc libmimalloc-dev)
  add_library(troupe_allocator OBJECT ${allocator_source})
  target_include_directories(troupe_allocator PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(troupe_allocator PUBLIC mimalloc)
  target_compile_options(troupe_allocator PRIVATE -fno-plt)
  target_link_libraries(troupe_program PRIVATE troupe_allocator)
endif()
set_target_properties(
  troupe_program
  PROPERTIES OUTPUT_NAME troupe
             BUILD_WITH_INSTALL_RPATH ON
             INSTALL_RPATH "$ORIGIN/../${CMAKE_INSTALL_LIBDIR};$ORIGIN/../${CMAKE_INSTALL_LIBDIR}/troupe")
add_dependencies(program_and_plugins troupe_program)
install(TARGETS troupe_program RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}")
