/// The work on queues that no call does: timeouts, ended sessions, what ZooKeeper clients leave
/// behind, and gauges.
#pragma once

#include <chrono>

#include <cstdint>

#include <troupe/sdk/typed_recipe.hpp>

#include "queue_store.hpp"

namespace queues {

/// An empty queue stays at least so long, unless `keep_idle` is set.
inline constexpr std::chrono::hours min_idle{24};

void define_upkeep(sdk::recipe& recipe, const shared_settings& options);

/// Runs one waiting `take` again.
void wake_consumer(sdk::txn& txn, const queue_store& queue);

struct message_counts {
  std::uint32_t ready = 0, in_flight = 0, delayed = 0, blocked = 0, dead = 0;
  std::int64_t next_age_ms = 0;
};
/// A message that kazoo has claimed counts as in flight. Purged messages do not count.
[[nodiscard]] message_counts count_messages(sdk::txn& txn, queue_store& queue);

}  // namespace queues
