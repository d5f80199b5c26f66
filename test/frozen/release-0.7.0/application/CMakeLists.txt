cmake_minimum_required(VERSION 3.25)
project(till LANGUAGES CXX)

find_package(Troupe 0.7 REQUIRED)

add_executable(till till.cpp)
target_link_libraries(till PRIVATE Troupe::job_client Troupe::task_pool Troupe::entities_tcp)
