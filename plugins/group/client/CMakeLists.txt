# Troupe::entities: troupe/patterns/entities.hpp, one CAF actor for each key across many processes.
add_library(
  troupe_entities SHARED core/entity_host.cpp core/link_table.cpp core/request_table.cpp
                         core/router.cpp entities.cpp failures.cpp group_member.cpp linked_member.cpp)
target_sources(troupe_entities PRIVATE receiving_member.cpp stateful/entity_tester.cpp
                                       stateful/saved_entity.cpp stateful/stateful_actor.cpp)
target_link_libraries(troupe_entities PUBLIC Troupe::server plugin_group_structs)
target_include_directories(troupe_entities
                           PUBLIC "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>")
troupe_public_library(troupe_entities entities SEPARATE)

install(DIRECTORY include/ DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" COMPONENT development)
add_subdirectory(tcp)
