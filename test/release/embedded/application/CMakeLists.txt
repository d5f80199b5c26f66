# An application with linked recipes. Outside of Troupe's tree, the folder `shows` beside this file
# is one release of configs/shows.
cmake_minimum_required(VERSION 4.4)
project(box_office LANGUAGES CXX)

if(TARGET Troupe::troupe)
  set(recipes plugin_barrier_static plugin_sync_static)
else()
  find_package(Troupe 0.9 REQUIRED)
  set(TROUPE_PLUGIN_TESTS OFF)
  add_subdirectory(shows)
  set(recipes plugin_shows_static)
endif()
find_package(spdlog REQUIRED)
find_package(prometheus-cpp REQUIRED)

add_executable(box_office box_office.cpp)
target_link_libraries(box_office PRIVATE ${recipes} Troupe::server spdlog::spdlog
                                         prometheus-cpp::core)
