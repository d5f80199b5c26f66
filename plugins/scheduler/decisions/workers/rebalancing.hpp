/// Moves the tasks that their workers do not start.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <troupe/sdk/outages.hpp>

#include "decisions/nodes/book.hpp"

namespace scheduler {

struct rebalance_limits {
  /// What a worker has had for so long without beginning it may be moved.
  duration patience = 10'000;
  std::size_t tasks = 64;     ///< moved at most
  std::size_t workers = 256;  ///< looked at
  troupe::sdk::outages outages = {};  ///< They restart the wait.
};

struct rebalance_reply {
  std::size_t moved = 0;
  std::string last_worker;  ///< where the next one should begin to look
};

/// Moves each task that has stayed unstarted for `patience` to a free slot. If the other workers
/// are full, the task returns to its place in the queue. Its worker becomes stalled (stalls.hpp).
/// Tasks with `costs`, `near` or `spread` stay. Workers that do not report starts are not examined.
rebalance_reply rebalance(book& with, const rebalance_limits& limits,
                          std::string_view after_worker);

}  // namespace scheduler
