/// The bulk deletion of a queue's waiting messages or dead letters.
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

#include "queue_store.hpp"

namespace queues {

void define_purge(sdk::recipe& recipe, const shared_settings& options);

/// Purges the waiting messages, or the dead letters. Deletes some znodes at once, and the rest in
/// the background.
void start_purge(sdk::txn& txn, queue_store& queue, bool dead);

/// For a call that needs the znodes of purged messages to be gone. If some remain, this deletes a
/// page of them, has the call run again, and returns true.
[[nodiscard]] bool clean_up_first(sdk::txn& txn, queue_store& queue, bool only_dead);

}  // namespace queues
