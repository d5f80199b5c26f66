# Builds bank_upgraded and auction_upgraded, for a rolling upgrade. They are the examples in
# EXAMPLES_DIR with one more field in their states, which counts the wakes.
function(add_upgraded_example name rules_file state wake_statement counter)
  set(folder "${CMAKE_CURRENT_BINARY_DIR}/upgraded")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${EXAMPLES_DIR}/${rules_file}")
  file(READ "${EXAMPLES_DIR}/${rules_file}" text)
  string(REPLACE "struct ${state} {" "struct ${state} {\n  std::int64_t wakes = 0;" text "${text}")
  string(REPLACE "WITH_DEFAULT(${state}," "WITH_DEFAULT(${state}, wakes," text "${text}")
  string(REPLACE "${wake_statement}" "++${counter}; ${wake_statement}" text "${text}")
  file(CONFIGURE OUTPUT "${folder}/${rules_file}" CONTENT "@text@" @ONLY)
  if(NOT rules_file STREQUAL "${name}.cpp")
    configure_file("${EXAMPLES_DIR}/${name}.cpp" "${folder}/${name}.cpp" COPYONLY)
  endif()
  add_executable(${name}_upgraded "${folder}/${name}.cpp")
  target_link_libraries(${name}_upgraded PRIVATE Troupe::entities_tcp nlohmann_json::nlohmann_json)
endfunction()

add_upgraded_example(bank bank.cpp ledger "state.interest += interest" state.wakes)
add_upgraded_example(auction auction.hpp auction "lot.state.is_closed = true" lot.state.wakes)
