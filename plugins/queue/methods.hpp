/// The methods of `Queues` (queue.capnp) for producers and administrators.
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

#include "settings.hpp"

namespace queues {

/// Also accepts messages from other recipes, as a `put`.
void serve_methods(sdk::recipe& recipe, const shared_settings& options);

}  // namespace queues
