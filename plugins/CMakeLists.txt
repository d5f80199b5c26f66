# Components in shared libraries. Each folder builds here and, after find_package(Troupe), anywhere
# else, by the same CMakeLists.txt. TROUPE_RECIPES selects among them.

# Troupe::troupe would make every plugin wait for the simulator.
set(TROUPE_PLUGIN_SDK Troupe::server)

set(TROUPE_PLUGIN_INSTALL ON)
set(TROUPE_PLUGIN_SHIPPED ON)
foreach(folder IN LISTS TROUPE_BUILT_RECIPES)
  add_subdirectory(${folder})
endforeach()

# A parent project may have its own copy of an example.
if(PROJECT_IS_TOP_LEVEL AND TROUPE_COMPLETE)
  set(TROUPE_PLUGIN_INSTALL OFF)
  set(TROUPE_PLUGIN_SHIPPED OFF)
  foreach(folder IN LISTS TROUPE_EXAMPLE_PLUGINS)
    if(EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt")
      add_subdirectory(${folder})
    endif()
  endforeach()
endif()
