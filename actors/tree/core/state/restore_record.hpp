/// Writes the record from which recipes learn of a restore.
#pragma once

#include <cstdint>

#include <troupe/base/restore_info.hpp>

#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

/// A snapshot from below feature level 4 lacks this time, so its newest `mtime` stands in.
[[nodiscard]] wall_time last_transaction_time(const state& source);

/// Adds a restore to the znode `restores_path`, as the first transaction of `epoch`. This
/// changes the tree's digest. Every later transaction must have an epoch above `epoch`.
restore_info record_restore(state& source, std::uint32_t epoch, wall_time now, bool run_missed);

}  // namespace troupe::tree
