cmake_minimum_required(VERSION 4.4)
project(queue_handler VERSION 0.1.0 LANGUAGES CXX)

if(NOT COMMAND troupe_add_plugin) # otherwise this is Troupe's own tree
  find_package(Troupe 0.1 REQUIRED)
  enable_testing()
endif()

troupe_add_plugin(
  queue_handler
  SOURCES component.cpp queue_handler.cpp core/handlers.cpp core/queue_worker.cpp
  TESTS test/handlers_test.cpp test/queue_worker_test.cpp test/simulation_test.cpp)
