# Debian packages of what is installed: `./dev package`, or cpack in a build folder. "troupe" is the
# server, its configuration and its service; "libtroupe-dev" is what plugins and embedders build
# with; "python3-troupe" is the Python client.

set(package_files "${CMAKE_CURRENT_LIST_DIR}")

# Debian 12 forbids moving a file from /lib to /usr/lib, and Debian 13 forbids files in /lib.
cmake_host_system_information(RESULT debian_release QUERY DISTRIB_VERSION_ID)
set(unit_folder /usr/lib/systemd/system)
if(debian_release STREQUAL "12")
  set(unit_folder /lib/systemd/system)
endif()

# Only in packages: `cmake --install` stays below its prefix.
install(FILES "${package_files}/troupe.yaml" DESTINATION share/troupe RENAME default.yaml
        COMPONENT service EXCLUDE_FROM_ALL)
install(FILES "${package_files}/troupe.service" "${package_files}/troupe-zookeeper.service"
              "${package_files}/troupe-worker.service" "${package_files}/troupe-backup.service"
              "${package_files}/troupe-backup.timer" "${package_files}/troupe-worker@.service"
        DESTINATION "${unit_folder}" COMPONENT service EXCLUDE_FROM_ALL)
install(CODE "execute_process(
                COMMAND python3 -B \"${package_files}/install_manual.py\" \"${PROJECT_SOURCE_DIR}\"
                        \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/share\"
                COMMAND_ERROR_IS_FATAL ANY)"
        COMPONENT service EXCLUDE_FROM_ALL)
# The libraries' sources have the same paths below share/troupe as in a clone, as configs/ has.
foreach(language go java node python)
  install(DIRECTORY "${PROJECT_SOURCE_DIR}/runtime/client/${language}"
          DESTINATION share/troupe/runtime/client COMPONENT service EXCLUDE_FROM_ALL
          REGEX "/(__pycache__|testdata|[^/]*_test[.]go|[^/]*[.]egg-info)$" EXCLUDE
          REGEX "/runtime/client/(java/target|python/build)$" EXCLUDE
          REGEX "/runtime/client/node/(node_modules|dist|test|[.]gitignore|[^/]*[.]tgz)$" EXCLUDE)
endforeach()
install(DIRECTORY "${PROJECT_SOURCE_DIR}/runtime/client/python/troupe"
        DESTINATION lib/python3/dist-packages COMPONENT python EXCLUDE_FROM_ALL
        PATTERN __pycache__ EXCLUDE)
# pytest finds the package's fixture through the entry point, as it does after `pip install`.
set(python_metadata "${PROJECT_BINARY_DIR}/package_files/troupe.egg-info")
file(WRITE "${python_metadata}/PKG-INFO"
     "Metadata-Version: 2.1\nName: troupe\nVersion: ${PROJECT_VERSION}\n")
file(WRITE "${python_metadata}/entry_points.txt" "[pytest11]\ntroupe = troupe._pytest_plugin\n")
install(DIRECTORY "${python_metadata}" DESTINATION lib/python3/dist-packages
        COMPONENT python EXCLUDE_FROM_ALL)

# Writes SOURCE to package_files/NAME.gz in the build folder, compressed as Debian's policy requires.
set(compressed "${PROJECT_BINARY_DIR}/package_files")
function(_troupe_compress source name)
  file(MAKE_DIRECTORY "${compressed}")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${source}")
  execute_process(COMMAND gzip -9n INPUT_FILE "${source}" OUTPUT_FILE "${compressed}/${name}.gz"
                  COMMAND_ERROR_IS_FATAL ANY)
endfunction()

_troupe_compress("${package_files}/changelog" changelog.Debian)
_troupe_compress("${package_files}/troupe.1" troupe.1)
install(FILES "${compressed}/troupe.1.gz" DESTINATION "${CMAKE_INSTALL_MANDIR}/man1")
install(FILES "${PROJECT_SOURCE_DIR}/runtime/program/cli/help/completion.bash"
        DESTINATION "${CMAKE_INSTALL_DATADIR}/bash-completion/completions" RENAME troupe)
install(FILES "${PROJECT_SOURCE_DIR}/runtime/program/cli/help/completion.zsh"
        DESTINATION "${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions" RENAME _troupe)
set(debian_documents "${package_files}/copyright" "${compressed}/changelog.Debian.gz")
install(FILES ${debian_documents} DESTINATION share/doc/troupe COMPONENT service EXCLUDE_FROM_ALL)
install(FILES ${debian_documents} DESTINATION share/doc/libtroupe-dev
        COMPONENT development_service EXCLUDE_FROM_ALL)
install(FILES ${debian_documents} DESTINATION share/doc/python3-troupe
        COMPONENT python EXCLUDE_FROM_ALL)

if(NOT TROUPE_COMPLETE) # The packaged deployment loads all recipes.
  return()
endif()

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME troupe)
set(CPACK_PACKAGE_VENDOR Troupe)
set(CPACK_PACKAGE_CONTACT "The Troupe project <maintainers@troupe.example>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "coordination service composed from actors")
set(CPACK_RESOURCE_FILE_LICENSE "${PROJECT_SOURCE_DIR}/LICENSE")
set(CPACK_OUTPUT_FILE_PREFIX "${CMAKE_BINARY_DIR}/package")
set(CPACK_STRIP_FILES ON)
# Some files belong outside of the prefix.
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)

set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING ONE_PER_GROUP)
set(CPACK_COMPONENTS_ALL runtime service development development_service python)
foreach(component runtime service)
  string(TOUPPER ${component} COMPONENT)
  set(CPACK_COMPONENT_${COMPONENT}_GROUP server)
endforeach()
set(CPACK_COMPONENT_DEVELOPMENT_GROUP development_files)
set(CPACK_COMPONENT_DEVELOPMENT_SERVICE_GROUP development_files)

set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_RELEASE 1)
# CPack's strict permissions would make `triggers` executable, which Debian's policy forbids.
set(control "${PROJECT_BINARY_DIR}/package_files/control")
configure_file("${package_files}/triggers" "${control}/triggers" COPYONLY NO_SOURCE_PERMISSIONS)
foreach(script preinst postinst prerm postrm python/postinst python/prerm)
  configure_file("${package_files}/${script}" "${control}/${script}" COPYONLY
                 FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE
                                  WORLD_READ WORLD_EXECUTE)
endforeach()
set(CPACK_DEBIAN_SERVER_PACKAGE_NAME troupe)
set(CPACK_DEBIAN_SERVER_PACKAGE_SECTION net)
set(CPACK_DEBIAN_SERVER_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS "${CMAKE_LIBRARY_OUTPUT_DIRECTORY}")
# The server loads libsasl2 on first use, so dpkg-shlibdeps does not find it.
set(CPACK_DEBIAN_SERVER_PACKAGE_DEPENDS
    "adduser, ca-certificates, init-system-helpers (>= 1.52), libsasl2-2, tzdata")
if(debian_release STREQUAL "13")
  # Stored jobs may name zones such as US/Eastern, which Debian 13 has moved to this package.
  string(APPEND CPACK_DEBIAN_SERVER_PACKAGE_DEPENDS ", tzdata-legacy")
endif()
set(CPACK_DEBIAN_SERVER_PACKAGE_RECOMMENDS "libsasl2-modules, libsasl2-modules-gssapi-mit")
# Python runs the examples.
set(CPACK_DEBIAN_SERVER_PACKAGE_SUGGESTS "python3, rclone")
set(CPACK_COMPONENT_SERVER_DESCRIPTION
    "Coordination service for ZooKeeper's clients\n\
 A server that applications use for small consistent data, watches, sessions,\n\
 leader election, locks, queues and membership. It speaks ZooKeeper's client\n\
 protocol and is composed from actors by a YAML file.")
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA
    triggers preinst postinst prerm postrm)
list(TRANSFORM CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA PREPEND "${control}/")

set(CPACK_DEBIAN_DEVELOPMENT_FILES_PACKAGE_NAME libtroupe-dev)
set(CPACK_DEBIAN_DEVELOPMENT_FILES_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEVELOPMENT_FILES_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_DEVELOPMENT_FILES_PACKAGE_CONTROL_EXTRA "${control}/triggers")
set(CPACK_DEBIAN_DEVELOPMENT_FILES_PACKAGE_DEPENDS
    "troupe (= ${PROJECT_VERSION}-1), libcaf-dev, libcapnp-dev, capnproto, pkg-config, nlohmann-json3-dev")
# What the project of `troupe new-plugin` needs too.
set(CPACK_DEBIAN_DEVELOPMENT_FILES_PACKAGE_RECOMMENDS "make, catch2")
set(CPACK_DEBIAN_DEVELOPMENT_FILES_PACKAGE_SUGGESTS "esbuild")
set(CPACK_COMPONENT_DEVELOPMENT_FILES_DESCRIPTION
    "Headers and CMake package of the Troupe coordination service\n\
 For components in shared libraries, and for applications with a deployment\n\
 inside.")

set(CPACK_DEBIAN_PYTHON_PACKAGE_NAME python3-troupe)
set(CPACK_DEBIAN_PYTHON_PACKAGE_SECTION python)
set(CPACK_DEBIAN_PYTHON_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_PYTHON_PACKAGE_DEPENDS "python3:any (>= 3.10~)")
set(CPACK_DEBIAN_PYTHON_PACKAGE_CONTROL_EXTRA "${control}/python/postinst"
                                              "${control}/python/prerm")
set(CPACK_COMPONENT_PYTHON_DESCRIPTION
    "Python client of the Troupe coordination service\n\
 Znodes, watches, locks, queues, workers and the other recipes, over the HTTP\n\
 API. It needs no server on the same machine.")

include(CPack)
