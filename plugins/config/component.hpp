/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace configuration {

/// Adds `recipe.config`.
void register_types(troupe::sdk::catalog& types);

}  // namespace configuration
