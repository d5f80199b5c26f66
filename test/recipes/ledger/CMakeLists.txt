# Two releases of a plugin whose schema grows. The target example_plugins builds
# libtroupe_ledger_v1.so and libtroupe_ledger_v2.so into this folder of the build.

set(TROUPE_PLUGIN_DIR "${CMAKE_CURRENT_BINARY_DIR}")
set(TROUPE_PLUGIN_INSTALL OFF)
set(TROUPE_PLUGIN_SDK Troupe::server)

foreach(release 1 2)
  troupe_add_plugin(ledger_v${release} SOURCES ledger.cpp SCHEMAS ledger_v${release}.capnp)
  target_compile_definitions(plugin_ledger_v${release}_code
                             PRIVATE LEDGER_RELEASE=${release} "LEDGER_VERSION=\"${release}.0.0\"")
  troupe_do_not_optimise(plugin_ledger_v${release}_code)
endforeach()
