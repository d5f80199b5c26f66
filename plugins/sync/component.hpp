/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace synchronization {

/// Adds `recipe.sync`.
void register_types(troupe::sdk::catalog& types);

}  // namespace synchronization
