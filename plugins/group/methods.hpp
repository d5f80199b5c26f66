/// The methods of `Groups` (group.capnp).
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

#include "group_store.hpp"

namespace groups {

/// Whether `path` is MOUNT/GROUP/partitions/NUMBER, and `token` owns that partition.
[[nodiscard]] bool is_holder(sdk::txn& txn, std::string_view path, std::uint64_t token);

/// Refuses the call with `no_node` unless the group exists, or has only expired.
void require_exists(sdk::txn& txn, const group_reader& group);

void serve_methods(sdk::recipe& recipe, const shared_settings& options);
void serve_state_methods(sdk::recipe& recipe, const shared_settings& options);

}  // namespace groups
