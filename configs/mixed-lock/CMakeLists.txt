# The native one of the programs that share a lock. Builds here as part of the tests, and anywhere
# else against an installed Troupe: cmake -B build && cmake --build build
cmake_minimum_required(VERSION 4.4)
project(mixed_lock VERSION 0.9.0 LANGUAGES CXX)

if(NOT TARGET Troupe::troupe) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  set(CMAKE_CXX_STANDARD 23)
  set(CMAKE_CXX_EXTENSIONS OFF)
  set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
endif()

add_executable(native_turns native_turns.cpp)
target_link_libraries(native_turns PRIVATE Troupe::troupe)
