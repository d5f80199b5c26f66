# The releases in configs/shows. The target example_plugins builds them into this folder of the build.

set(TROUPE_PLUGIN_DIR "${CMAKE_CURRENT_BINARY_DIR}")
set(TROUPE_PLUGIN_INSTALL OFF)
set(TROUPE_PLUGIN_SDK Troupe::server)
set(example "${PROJECT_SOURCE_DIR}/configs/shows")

# The releases' schemas have one name, so each needs its own folder of the build.
function(add_shows_release name release source)
  add_subdirectory(release ${name})
endfunction()

add_shows_release(shows_v1 1 "${example}/v1/shows.cpp")
add_shows_release(shows_v2 2 "${example}/v2/shows.cpp")
add_shows_release(shows_erasing 1 "${CMAKE_CURRENT_SOURCE_DIR}/erasing_release.cpp")

troupe_small_test_program(upgrade_tests upgrade data_version_test.cpp upgrade_contract_test.cpp)
set(schemas "${TROUPE_SCHEMA_DIR}/recipe.capnp" "${example}/v2/shows.capnp")
troupe_add_schemas(upgrade_tests PRIVATE ${schemas})
_troupe_embed_schemas(upgrade_tests ${schemas})
target_compile_definitions(upgrade_tests PRIVATE "SHOWS_PLUGINS=\"${TROUPE_PLUGIN_DIR}\"")
if(NOT TROUPE_TEST_OBJECTS)
  add_dependencies(upgrade_tests plugin_shows_v1 plugin_shows_v2 plugin_shows_erasing)
endif()

troupe_process_test(recipes:data_versions test_data_versions.py 120
                    NEEDS plugin_shows_v1 plugin_shows_v2
                    ENVIRONMENT "SHOWS_PLUGINS=${TROUPE_PLUGIN_DIR}")
