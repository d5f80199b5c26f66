/// The methods of `Triggers` (trigger.capnp).
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

#include "settings.hpp"

namespace triggers {

void serve_methods(sdk::recipe& recipe, const shared_settings& options);

}  // namespace triggers
