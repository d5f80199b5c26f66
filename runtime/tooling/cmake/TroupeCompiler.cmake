# The compiler's version and its runtime libraries, for Troupe's own build and after
# find_package(Troupe).

# Sets VARIABLE to an error message if the compiler cannot build or use Troupe, and else to "".
function(_troupe_check_compiler variable)
  set(problem "")
  set(min_version 22)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set(min_version 16)
  endif()
  if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS min_version)
    set(problem "has version ${CMAKE_CXX_COMPILER_VERSION}")
  elseif(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
    set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
    try_compile(has_new_library SOURCE_FROM_CONTENT library.cpp
                "#include <version>\n#if __GLIBCXX__ && _GLIBCXX_RELEASE < 16\n#error\n#endif\n"
                NO_CACHE)
    if(NOT has_new_library)
      set(problem "uses an older libstdc++, unless --gcc-install-dir names that of GCC 16")
    endif()
  endif()
  if(problem)
    string(CONCAT problem "Troupe needs GCC 16, or clang 22 with GCC 16's libstdc++, but "
           "${CMAKE_CXX_COMPILER} ${problem}. Name a newer compiler in the environment variable "
           "CXX, and configure an empty build directory instead of ${CMAKE_BINARY_DIR}.")
  endif()
  set(${variable} "${problem}" PARENT_SCOPE)
endfunction()

# Fills FOLDER with links to the compiler's runtime libraries, which the system's loader may not
# know. FOLDER is meant for a run path. The compiler's own folder cannot serve as one, because it may
# also have other versions of the system's libraries, such as zlib.
function(_troupe_link_runtime folder)
  file(MAKE_DIRECTORY "${folder}")
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1} ${CMAKE_CXX_FLAGS}")
  if(CMAKE_CXX_COMPILER_TARGET AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    list(APPEND flags "--target=${CMAKE_CXX_COMPILER_TARGET}")
  endif()
  if(CMAKE_SYSROOT)
    list(APPEND flags "--sysroot=${CMAKE_SYSROOT}")
  endif()
  foreach(name libstdc++.so.6 libgcc_s.so.1 libatomic.so.1 libasan.so libtsan.so libubsan.so)
    execute_process(COMMAND "${CMAKE_CXX_COMPILER}" ${flags} -print-file-name=${name}
                    OUTPUT_VARIABLE library OUTPUT_STRIP_TRAILING_WHITESPACE)
    if(IS_ABSOLUTE "${library}") # The compiler prints the bare name of a library that it lacks.
      file(REAL_PATH "${library}" file)
      if(file MATCHES "/([^/]+\\.so\\.[0-9]+)[^/]*$")
        file(CREATE_LINK "${library}" "${folder}/${CMAKE_MATCH_1}" SYMBOLIC)
      endif()
    endif()
  endforeach()
endfunction()
