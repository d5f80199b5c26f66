/// The component types that the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

namespace seats_recipe {

/// Registers the handlers.
void define(troupe::sdk::recipe& recipe);
/// Adds `recipe.seats`.
void register_types(troupe::sdk::catalog& types);

}  // namespace seats_recipe
