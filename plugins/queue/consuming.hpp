/// The methods of `Queues` that return messages to consumers, and those that take receipts.
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

#include "settings.hpp"

namespace queues {

void serve_consumers(sdk::recipe& recipe, const shared_settings& options);

}  // namespace queues
