#include <troupe/sdk/plugin.hpp>

#include "barrier.hpp"

namespace barrier_recipe {

namespace sdk = troupe::sdk;

void register_types(sdk::catalog& types) {
  const auto max_members = sdk::option_spec::integer("max_members", "Maximum size of one group.")
                               .by_default(1000)
                               .between(1, 4000);
  types.add(sdk::recipe_type({.name = "recipe.barrier",
                              .summary = "Groups of members that come and go with their sessions.",
                              .options = {max_members},
                              .define = define}));
}

}  // namespace barrier_recipe

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Recipe for group membership",
              barrier_recipe::register_types)
