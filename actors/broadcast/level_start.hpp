/// The handling of the feature level at the start of either broadcast.
#pragma once

#include <troupe/roles/storage.hpp>
#include <troupe/sdk/component_context.hpp>

#include "actors/broadcast/core/level_offer.hpp"

namespace troupe::broadcast {

/// Reads the option `max_level`.
[[nodiscard]] level_offer own_level_offer(const sdk::option_values& options);

/// Returns the level that the recovered history requires, by the mark of its storage and by what
/// the tree has loaded. Warns if `own` asks for a way back that is closed.
[[nodiscard]] feature_level recover_required_level(const role::storage::recovery::end& stored,
                                                   feature_level loaded, const level_offer& own);

}  // namespace troupe::broadcast
