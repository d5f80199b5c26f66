# Tiny plugins, most of them with one thing wrong, for the unit tests of runtime/server/plugin. The
# libraries go into one folder, where "good" is found by name.

set(folder "${CMAKE_CURRENT_BINARY_DIR}/libraries")
set(libraries)

# toy_library(FILE SOURCE DEFINITION...)
function(toy_library name source)
  set(target toy_plugin_${name})
  add_library(${target} MODULE "libraries/${source}")
  target_link_libraries(${target} PRIVATE troupe)
  target_compile_definitions(${target} PRIVATE ${ARGN})
  troupe_do_not_optimise(${target})
  # GCC rejects a precompiled header that uses the name of one of these macros, such as TYPE.
  if(ARGN AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  endif()
  set_target_properties(${target} PROPERTIES PREFIX lib OUTPUT_NAME troupe_${name}
                                             LIBRARY_OUTPUT_DIRECTORY "${folder}")
  set(libraries ${libraries} ${target} PARENT_SCOPE)
endfunction()

toy_library(good good.cpp)
toy_library(hanging hanging.cpp) # for test/server
toy_library(wrong_magic variant.cpp "MAGIC='E','L','E','P','H','A','N','T'")
toy_library(wrong_abi variant.cpp ABI=7)
toy_library(wrong_size variant.cpp SIZE=16)
toy_library(wrong_sdk variant.cpp "SDK=\"0.0.9 (0123456789ab)\"")
toy_library(wrong_caf variant.cpp "CAF=\"0.18.0\"")
toy_library(wrong_compiler variant.cpp "COMPILER=\"vax, ABI 3\"")
toy_library(wrong_library variant.cpp "LIBRARY=\"libstdc++ 5, cxx11 strings 0\"")
toy_library(wrong_checks variant.cpp "CHECKS=\"_GLIBCXX_DEBUG\"")
toy_library(wrong_sanitizers variant.cpp "SANITIZERS=\"memory\"")
toy_library(wrong_everything variant.cpp "SDK=nullptr" "CAF=\"0.18.0\"" "NAME=\"Wrong\"")
toy_library(no_symbol variant.cpp NO_SYMBOL)
toy_library(unresolved variant.cpp UNRESOLVED)
toy_library(throwing variant.cpp THROWS)
toy_library(throwing_number variant.cpp THROWS_NUMBER)
# The gate admits libstdc++'s assertions, so this plugin fails only for its lack of types.
toy_library(no_types variant.cpp NO_TYPES _GLIBCXX_ASSERTIONS)
toy_library(twice variant.cpp TWICE)
toy_library(built_in_type variant.cpp "TYPE=\"tree.znode\"")
toy_library(same_type variant.cpp "TYPE=\"toy.two\"")
toy_library(same_name variant.cpp "NAME=\"good\"")
toy_library(renamed variant.cpp)

# A plugin that needs a library beside it. The search for plugins by name does not find it.
add_library(toy_neighbour SHARED libraries/neighbour.cpp)
set_target_properties(toy_neighbour PROPERTIES LIBRARY_OUTPUT_DIRECTORY "${folder}")
toy_library(needy variant.cpp NEEDS_NEIGHBOUR)
target_link_libraries(toy_plugin_needy PRIVATE toy_neighbour)
set_target_properties(toy_plugin_needy PROPERTIES OUTPUT_NAME needy BUILD_RPATH_USE_ORIGIN ON)

# A third-party plugin with commands, for test/clients.
block()
  set(TROUPE_PLUGIN_DIR "${CMAKE_CURRENT_BINARY_DIR}/commands")
  set(TROUPE_PLUGIN_INSTALL OFF)
  set(TROUPE_PLUGIN_SDK Troupe::server)
  troupe_add_plugin(greeter SOURCES libraries/variant.cpp COMMANDS libraries/greeter_commands.cpp)
endblock()

file(WRITE "${folder}/not_a_library.so" "just words\n")
file(WRITE "${folder}/empty.so" "")
file(MAKE_DIRECTORY "${folder}/directory.so")
file(CREATE_LINK libtroupe_good.so "${folder}/link.so" SYMBOLIC)

# Tests that another build has compiled load that build's libraries.
if(TARGET unit_tests AND NOT TROUPE_TEST_OBJECTS)
  add_dependencies(unit_tests ${libraries})
endif()
