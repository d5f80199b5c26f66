/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace triggers {

/// Adds `recipe.trigger`.
void register_types(troupe::sdk::catalog& types);

}  // namespace triggers
