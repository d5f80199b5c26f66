/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace topics {

/// Adds `recipe.topic`.
void register_types(troupe::sdk::catalog& types);

}  // namespace topics
