# A project that builds Troupe from a git URL, for test_subproject.py. The test copies
# plugins/example and test/release/parts/application beside this file.
cmake_minimum_required(VERSION 4.4)
project(parent LANGUAGES CXX)
enable_testing()

# Common settings that must not break Troupe's targets.
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_CXX_STANDARD 17)

include(FetchContent)
FetchContent_Declare(Troupe GIT_REPOSITORY "${TROUPE_URL}" GIT_TAG main)
FetchContent_MakeAvailable(Troupe)
file(WRITE "${CMAKE_BINARY_DIR}/program.txt" "${TROUPE_PROGRAM}")
file(WRITE "${CMAKE_BINARY_DIR}/version.txt" "${CMAKE_PROJECT_VERSION}")
set(CMAKE_PROJECT_VERSION 1) # Otherwise the examples below would put their version into the cache.

file(CONFIGURE OUTPUT unrelated.cpp CONTENT "int main() { return 0; }\n")
add_executable(unrelated "${CMAKE_BINARY_DIR}/unrelated.cpp")
add_test(NAME unrelated COMMAND unrelated)
add_subdirectory(example)
add_subdirectory(application EXCLUDE_FROM_ALL)
