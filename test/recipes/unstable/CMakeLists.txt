# A plugin whose handlers fail on request, and its fixed release. The target example_plugins builds
# libtroupe_unstable.so and libtroupe_unstable_fixed.so into this folder of the build.

set(TROUPE_PLUGIN_DIR "${CMAKE_CURRENT_BINARY_DIR}")
set(TROUPE_PLUGIN_INSTALL OFF)
set(TROUPE_PLUGIN_SDK Troupe::server)
set(schemas "${TROUPE_SCHEMA_DIR}/recipe.capnp" unstable.capnp)

troupe_add_plugin(unstable SOURCES handlers.cpp SCHEMAS ${schemas})
target_include_directories(plugin_unstable_code PUBLIC "${PROJECT_SOURCE_DIR}")
_troupe_add_module(plugin_unstable_fixed libtroupe_unstable_fixed plugin_exports.map
                   plugin_unstable_code)
_troupe_embed_schemas(plugin_unstable_fixed ${schemas})

target_sources(plugin_unstable PRIVATE faults.cpp)
target_sources(plugin_unstable_fixed PRIVATE faults.cpp)
target_compile_definitions(plugin_unstable PRIVATE "UNSTABLE_VERSION=\"1.0.0\"")
target_compile_definitions(plugin_unstable_fixed PRIVATE "UNSTABLE_VERSION=\"1.0.1\"")
troupe_do_not_optimise(plugin_unstable_code plugin_unstable plugin_unstable_fixed)
