# Components in shared libraries. Each folder builds here and, after find_package(Troupe), anywhere
# else, by the same CMakeLists.txt. Deleting a folder removes its recipe and its commands.

# Troupe::troupe would make every plugin wait for the simulator.
set(TROUPE_PLUGIN_SDK Troupe::server)

# These are for reading, and are not installed: tests build them against an installed Troupe.
set(examples example queue_handler)

file(GLOB projects CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" "*/CMakeLists.txt")
foreach(project IN LISTS projects)
  cmake_path(GET project PARENT_PATH folder)
  set(TROUPE_PLUGIN_INSTALL ON)
  if(folder IN_LIST examples)
    if(NOT PROJECT_IS_TOP_LEVEL)
      continue() # The parent project may have its own copy of an example.
    endif()
    set(TROUPE_PLUGIN_INSTALL OFF)
  endif()
  set(TROUPE_PLUGIN_SHIPPED ${TROUPE_PLUGIN_INSTALL})
  add_subdirectory(${folder})
endforeach()
