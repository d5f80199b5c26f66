# One build of the recipe in configs/shows. The parent sets `name`, `release` and `source`.

set(PROJECT_VERSION ${release}.0.0)
troupe_add_plugin(${name} SOURCES "${source}" SCHEMAS "${TROUPE_SCHEMA_DIR}/recipe.capnp"
                  "${example}/v${release}/shows.capnp")
troupe_do_not_optimise(plugin_${name}_code)
