/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/component_type.hpp>

#include "settings.hpp"

namespace queues {

/// `recipe.queue` with another rule than the feature level, for tests of both layouts.
[[nodiscard]] troupe::sdk::component_type queue_type(const layout_choice& writes_leases);

/// Adds `recipe.queue`.
void register_types(troupe::sdk::catalog& types);

}  // namespace queues
