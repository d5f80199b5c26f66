/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace services {

/// Adds `recipe.discovery`.
void register_types(troupe::sdk::catalog& types);

}  // namespace services
