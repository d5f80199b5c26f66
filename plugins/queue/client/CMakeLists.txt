# Troupe::queue_pool: troupe/patterns/queue_pool.hpp, a pool of CAF actors that consumes a queue.
add_library(troupe_queue_pool SHARED consumer_core.cpp queue_pool.cpp)
target_link_libraries(troupe_queue_pool PUBLIC Troupe::server plugin_queue_structs)
target_include_directories(troupe_queue_pool
                           PUBLIC "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>")
target_compile_options(troupe_queue_pool PRIVATE ${TROUPE_COLD_CODE_OPTIONS})
troupe_public_library(troupe_queue_pool queue_pool)

install(DIRECTORY include/ DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" COMPONENT development)
