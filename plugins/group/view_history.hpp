/// Reads and trims a group's stored views, whose numbers have a gap at each restore.
#pragma once

#include <cstdint>

#include "group_store.hpp"

namespace groups {

/// Returns a number between the views that restores have lost and all new ones, or 0.
[[nodiscard]] std::int64_t restored_view_floor(sdk::txn& txn);
void raise_view_floor(sdk::txn& txn, std::uint32_t restore_epoch);

void trim_views(sdk::txn& txn, const sdk::znode& views, std::int64_t current,
                std::uint64_t max_views);

/// Writes the next views behind `after`, up to `current`. Returns false if there are none.
[[nodiscard]] bool write_view_page(sdk::txn& txn, const group_reader& group, std::int64_t after,
                                   std::int64_t current,
                                   api::Groups::ViewsResults::Builder results);

}  // namespace groups
