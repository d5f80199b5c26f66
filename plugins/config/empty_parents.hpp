/// Removes the parent znodes that purged keys leave behind.
#pragma once

#include "key_store.hpp"

namespace configuration {

/// Lets the parent of the purged key go once it is empty and idle. `created` is the czxid that the
/// key's znode had, or zero.
void note_purge(sdk::txn& txn, const settings& options, const sdk::znode& purged,
                troupe::zxid created);
void define_pruning(sdk::recipe& recipe, const shared_settings& options);

}  // namespace configuration
