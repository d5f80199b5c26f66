# Programs find the compiler's libstdc++ in lib/troupe: a build folder has a link, and an installation
# a copy. A run path applies only to a file's direct dependencies, so Troupe's libraries name that
# folder too. Debian's libraries then get the libstdc++ that is loaded already.

set(TROUPE_RUNTIME_DIR "${PROJECT_BINARY_DIR}/lib/troupe")
_troupe_link_runtime("${TROUPE_RUNTIME_DIR}")
list(APPEND CMAKE_BUILD_RPATH "${TROUPE_RUNTIME_DIR}")

# Troupe needs nothing that the libgcc_s of a supported host lacks.
set(sonames "libstdc++.so.6")
if(TROUPE_SANITIZE)
  list(APPEND sonames "lib*san.so.*")
endif()
list(TRANSFORM sonames PREPEND "${TROUPE_RUNTIME_DIR}/")
file(GLOB runtime_links ${sonames})
foreach(link IN LISTS runtime_links)
  # The copy keeps its full name, from which the program learns whether the host's is newer.
  file(REAL_PATH "${link}" library)
  cmake_path(GET library FILENAME name)
  cmake_path(GET link FILENAME soname)
  install(FILES "${library}" DESTINATION "${CMAKE_INSTALL_LIBDIR}/troupe")
  install(CODE "
    set(folder \"${CMAKE_INSTALL_LIBDIR}/troupe\")
    cmake_path(ABSOLUTE_PATH folder BASE_DIRECTORY \"\${CMAKE_INSTALL_PREFIX}\")
    if(CMAKE_INSTALL_DO_STRIP)
      execute_process(COMMAND \"${CMAKE_STRIP}\" \"\$ENV{DESTDIR}\${folder}/${name}\"
                      COMMAND_ERROR_IS_FATAL ANY)
    endif()
    if(NOT \"${name}\" STREQUAL \"${soname}\")
      file(CREATE_LINK ${name} \"\$ENV{DESTDIR}\${folder}/${soname}\" SYMBOLIC)
      list(APPEND CMAKE_INSTALL_MANIFEST_FILES \"\${folder}/${soname}\")
    endif()")
endforeach()
