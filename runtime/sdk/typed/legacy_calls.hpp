/// The znodes below `.sdk/calls`, in which release 0.2.0 keeps the results of recent calls. They
/// make a retry safe across an upgrade, and are removed afterwards.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::sdk::typed::legacy_calls {

/// Returns the results that are stored for this request of the caller's session.
[[nodiscard]] std::optional<blob> recall(txn& in, std::uint64_t request_id);
/// Does nothing unless a member of release 0.2.0 may receive the retry. Results live in numbered
/// generations of `generation_bytes`, of which the newest two are kept.
void remember(txn& in, std::uint64_t request_id, const blob& results,
              std::uint64_t generation_bytes);
/// Registers the handlers that remove old results.
void define(recipe& defined);

}  // namespace troupe::sdk::typed::legacy_calls
