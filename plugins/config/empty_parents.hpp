/// Removes the parent znodes that purged keys leave behind.
#pragma once

#include "key_store.hpp"

namespace configuration {

/// Starts a timer if the parent of the purged key is empty now.
void prune_parents_later(sdk::txn& txn, const settings& options, const sdk::znode& purged);
void define_pruning(sdk::recipe& recipe);

}  // namespace configuration
