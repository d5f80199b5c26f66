/// A restore brings back the registrations of workers that may have ended long ago. Such a worker
/// gets no tasks until its znode is written again, which confirms it.
#pragma once

#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// A worker on the ZooKeeper port only watches its inbox. The leader confirms it once its session
/// has lasted this long in one term, which exceeds the default of the longest session timeout.
inline constexpr troupe::milliseconds silent_worker_delay{60'000};

/// Whether a worker's znode has not been written since the last restore.
bool is_unconfirmed(book& with, const troupe::decision_tree::node_facts& registration);

/// Does nothing unless the worker is registered and unconfirmed.
void confirm_worker(book& with, const std::string& worker);

/// Confirms one page of workers. Returns the `after` of the next page, or "" at the end.
std::string confirm_workers_after(book& with, const std::string& after);

}  // namespace scheduler
