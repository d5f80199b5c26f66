# Finds the C++ Actor Framework. Gives the imported target CAF::core, CAF_FOUND and CAF_VERSION.

include(FindPackageHandleStandardArgs)

# CAF 1.1 installs a CMake config. An application may load it too, and it refuses a CAF::core that
# another file defined. These calls inherit the version that the caller asked for.
if(CAF_ROOT)
  find_package(CAF CONFIG QUIET PATHS ${CAF_ROOT} NO_DEFAULT_PATH)
else()
  find_package(CAF CONFIG QUIET)
endif()
if(CAF_FOUND)
  find_package_handle_standard_args(CAF CONFIG_MODE)
  return()
endif()

# Debian's libcaf-dev has neither a CMake config nor a pkg-config file.
find_path(CAF_INCLUDE_DIR caf/config.hpp)
find_library(CAF_CORE_LIBRARY caf_core)
mark_as_advanced(CAF_INCLUDE_DIR CAF_CORE_LIBRARY)

unset(CAF_VERSION)
set(_caf_line "")
if(CAF_INCLUDE_DIR)
  # CAF_VERSION is one number, two digits each for minor and patch: 1706 is 0.17.6.
  file(STRINGS "${CAF_INCLUDE_DIR}/caf/config.hpp" _caf_line REGEX "#define CAF_VERSION [0-9]+")
endif()
if(_caf_line)
  string(REGEX REPLACE ".*CAF_VERSION ([0-9]+).*" "\\1" _caf_number "${_caf_line}")
  math(EXPR _caf_major "${_caf_number} / 10000")
  math(EXPR _caf_minor "${_caf_number} / 100 % 100")
  math(EXPR _caf_patch "${_caf_number} % 100")
  set(CAF_VERSION "${_caf_major}.${_caf_minor}.${_caf_patch}")
endif()

find_package_handle_standard_args(CAF REQUIRED_VARS CAF_CORE_LIBRARY CAF_INCLUDE_DIR CAF_VERSION
                                  VERSION_VAR CAF_VERSION)

if(CAF_FOUND AND NOT TARGET CAF::core)
  add_library(CAF::core UNKNOWN IMPORTED)
  set_target_properties(CAF::core PROPERTIES IMPORTED_LOCATION "${CAF_CORE_LIBRARY}"
                                             INTERFACE_INCLUDE_DIRECTORIES "${CAF_INCLUDE_DIR}")
  if(CAF_VERSION VERSION_LESS 0.18)
    target_include_directories(CAF::core BEFORE INTERFACE "${CMAKE_CURRENT_LIST_DIR}/caf_0_17")
  endif()
endif()
