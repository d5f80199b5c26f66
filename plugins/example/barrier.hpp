/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

namespace barrier_recipe {

/// Registers the handlers.
void define(troupe::sdk::recipe& recipe);
/// Adds `recipe.barrier`.
void register_types(troupe::sdk::catalog& types);

}  // namespace barrier_recipe
