# The embedding examples of release 0.1.0, which keep that release's interfaces working. Tests build
# them here, against the installed packages, and in a parent project.
cmake_minimum_required(VERSION 3.25)
project(embedded VERSION 0.1.0 LANGUAGES CXX)

if(NOT TARGET Troupe::troupe) # otherwise this is Troupe's own tree
  find_package(Troupe 0.1 REQUIRED)
  set(CMAKE_CXX_EXTENSIONS OFF)
endif()

add_executable(smallest smallest.cpp)
add_executable(crew crew.cpp coordinated_actor.cpp crew_member.cpp)
add_executable(foremen foremen.cpp coordinated_actor.cpp foreman.cpp)
foreach(program smallest crew foremen)
  target_compile_features(${program} PRIVATE cxx_std_20)
  target_link_libraries(${program} PRIVATE Troupe::troupe)
endforeach()
