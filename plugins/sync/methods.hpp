/// The handlers of the recipe, by the kind of object.
#pragma once

#include <string_view>

#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/sync.capnp.h"
#include "settings.hpp"

namespace synchronization {

namespace api = troupe::api::synchronization;
using api::Sync;
using sdk::view_of;

/// Passes the record in a znode, if that exists, to `read`, which returns whether it is valid.
/// Returns false if the record is corrupt.
template <class Struct, class Read>
[[nodiscard]] bool load_record(sdk::txn& txn, const sdk::znode& node, Read read) {
  const auto found = txn.find(node);
  if (!found) return true;
  try {
    return found->data.size() > 0 && sdk::read_params<Struct>(found->data, read);
  } catch (const sdk::bad_call&) {
    return false;
  }
}

/// Barriers, double barriers and latches.
void serve_barriers(sdk::recipe& recipe, const shared_settings& options);
void serve_counters(sdk::recipe& recipe, const shared_settings& options);
void serve_rate_limits(sdk::recipe& recipe, const shared_settings& options);

/// Removes the stored encoding of a counter whose znode a client has deleted.
void forget_deleted_counter(sdk::txn& txn, std::string_view name);

}  // namespace synchronization
