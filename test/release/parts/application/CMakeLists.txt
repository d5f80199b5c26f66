# An application that needs only locks. It builds TROUPE_SOURCES, or else finds an installed Troupe.
cmake_minimum_required(VERSION 4.4)
project(application LANGUAGES CXX)

if(TROUPE_SOURCES)
  set(TROUPE_RECIPES lock)
  add_subdirectory("${TROUPE_SOURCES}" troupe)
elseif(NOT TARGET Troupe::troupe) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED COMPONENTS ${PARTS})
endif()

add_executable(take_lock take_lock.cpp)
target_link_libraries(take_lock PRIVATE Troupe::recipes)

if(TARGET Troupe::server)
  add_executable(embed_lock embed_lock.cpp)
  target_link_libraries(embed_lock PRIVATE Troupe::troupe)
endif()
