/// The znodes below `.sdk/calls`, in which feature levels 1 and 2 have kept the results of recent
/// calls. They make a retry safe across an upgrade, and are removed afterwards.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::sdk::typed::legacy_calls {

/// Returns the results that are stored for this request of the caller's session. They are in
/// numbered generations, of which the newest two count.
[[nodiscard]] std::optional<blob> recall(txn& in, std::uint64_t request_id);
/// Registers the handlers that remove old results.
void define(recipe& defined);

}  // namespace troupe::sdk::typed::legacy_calls
