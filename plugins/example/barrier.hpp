/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace barrier_recipe {

/// Adds `recipe.barrier`.
void register_types(troupe::sdk::catalog& types);

}  // namespace barrier_recipe
