/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace groups {

/// Adds `recipe.group`.
void register_types(troupe::sdk::catalog& types);

}  // namespace groups
