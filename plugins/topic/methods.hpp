/// The methods of `Topics` (topic.capnp).
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

#include "topic_store.hpp"

namespace topics {

/// Also accepts messages from other recipes, as a `publish`.
void serve_methods(sdk::recipe& recipe, const shared_settings& options);

}  // namespace topics
