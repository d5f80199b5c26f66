# The entities example of release 0.6.0. It builds in Troupe's own tree, and against an installation.
cmake_minimum_required(VERSION 3.25)
project(carts LANGUAGES CXX)

if(NOT TARGET Troupe::troupe)
  find_package(Troupe 0.6 REQUIRED)
  set(CMAKE_CXX_EXTENSIONS OFF)
endif()

find_library(CAF_IO_LIBRARY caf_io REQUIRED)
add_executable(carts carts.cpp)
target_link_libraries(carts PRIVATE Troupe::entities ${CAF_IO_LIBRARY})
