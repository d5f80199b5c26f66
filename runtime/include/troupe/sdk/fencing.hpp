/// Lets the `guard` step of a transaction accept the fencing tokens of a typed recipe.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string_view>

#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::sdk {

/// Returns whether `token` holds `path`, which is at or below the mount and need not be a znode.
/// It may only read. After false, the guard compares the token with the czxid of `path`, as usual.
using holder_check = bool (*)(txn&, std::string_view path, std::uint64_t token);

/// Like `recipe_type`, for a recipe that gives out fencing tokens.
component_type fencing_recipe_type(recipe_description description, holder_check is_holder,
                                   blob schema = embedded_schema(),
                                   blob console_page = embedded_page());

}  // namespace troupe::sdk
