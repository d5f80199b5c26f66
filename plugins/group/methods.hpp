/// The methods of `Groups` (group.capnp).
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

#include "group_store.hpp"

namespace groups {

void serve_methods(sdk::recipe& recipe, const shared_settings& options);

}  // namespace groups
