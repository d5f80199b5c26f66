/// The methods of `Config` (config.capnp).
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

#include "key_store.hpp"

namespace configuration {

void serve_methods(sdk::recipe& recipe, const shared_settings& options);

}  // namespace configuration
