# The rooms are part of libtroupe.so; their folders are independent of one another by rule.

file(GLOB_RECURSE actor_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.cpp")
if(TARGET troupe AND actor_sources)
  target_sources(troupe PRIVATE ${actor_sources})
  target_link_libraries(troupe PRIVATE ZLIB::ZLIB)
  target_include_directories(troupe SYSTEM PRIVATE "${BOOST_INCLUDE_DIR}")
  # A definition of its own also keeps this source, and thus Boost, out of the groups of sources.
  set_source_files_properties(gateway/http/core/request_parser.cpp TARGET_DIRECTORY troupe
                              PROPERTIES COMPILE_DEFINITIONS BOOST_ALL_NO_LIB)
  add_subdirectory(gateway/http/console)
endif()
