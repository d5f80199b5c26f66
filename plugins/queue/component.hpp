/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace queues {

/// Adds `recipe.queue`.
void register_types(troupe::sdk::catalog& types);

}  // namespace queues
