cmake_minimum_required(VERSION 3.25)
project(shop LANGUAGES CXX)

find_package(Troupe 0.6 REQUIRED)

add_executable(shop shop.cpp)
target_link_libraries(shop PRIVATE Troupe::job_client Troupe::task_pool Troupe::entities)
