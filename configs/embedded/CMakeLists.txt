# Applications with a deployment inside. Builds here as part of the tests, and anywhere else
# against an installed Troupe: cmake -B build && cmake --build build
cmake_minimum_required(VERSION 4.4)
project(embedded VERSION 0.9.0 LANGUAGES CXX)

if(NOT TARGET Troupe::troupe) # otherwise this is Troupe's own tree
  find_package(Troupe 0.9 REQUIRED)
  set(CMAKE_CXX_STANDARD 23)
  set(CMAKE_CXX_EXTENSIONS OFF)
  set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
endif()

add_executable(orders orders.cpp)
target_link_libraries(orders PRIVATE Troupe::queue_pool Troupe::lock_structs)

add_executable(bookkeeper bookkeeper.cpp)
target_link_libraries(bookkeeper PRIVATE Troupe::singleton)

# These examples need CAF's io module, and declare their messages as CAF 0.17 does.
if(TARGET Troupe::entities_tcp AND CAF_VERSION VERSION_LESS 1)
  find_package(nlohmann_json REQUIRED)
  add_executable(auction auction.cpp)
  target_link_libraries(auction PRIVATE Troupe::entities_tcp nlohmann_json::nlohmann_json)

  add_executable(auction_test auction_test.cpp)
  target_link_libraries(auction_test PRIVATE Troupe::entities nlohmann_json::nlohmann_json)

  add_executable(bank bank.cpp)
  target_link_libraries(bank PRIVATE Troupe::entities_tcp nlohmann_json::nlohmann_json)
endif()

# CAF 1.1 has another syntax for typed actors, and another test framework.
if(CAF_VERSION VERSION_LESS 1)
  find_library(CAF_IO_LIBRARY caf_io REQUIRED)
  add_executable(reception reception.cpp)
  target_link_libraries(reception PRIVATE Troupe::troupe ${CAF_IO_LIBRARY})

  add_executable(reception_test reception_test.cpp)
  target_link_libraries(reception_test PRIVATE Troupe::troupe)
endif()
