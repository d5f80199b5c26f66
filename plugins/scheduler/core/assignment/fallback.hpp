/// Keeps tasks from handlers that were probably not written for them, and from workers that have
/// failed them, while better workers are free.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "core/assignment/assignment.hpp"

namespace scheduler {

/// Whether the worker is a handler that names no jobs, and so is a fallback for every task. Such a
/// worker can register only below level 9.
inline bool is_general_handler(const open_worker& worker) noexcept {
  return worker.kind == worker_kind::handler && (!worker.jobs || worker.jobs->named.empty());
}

/// For each task, the workers of its failed attempts, oldest first.
using failed_workers = std::vector<std::vector<std::string_view>>;

/// Moves each task to the best worker that has room, unless that costs more or spreads the task's
/// group less evenly. A fallback is worse than any other worker, and then one that has failed the
/// task more recently. A retry may also trade places with another task. No task loses its place.
/// @param tasks the most important first
void leave_worse_workers(const std::vector<open_task>& tasks,
                         const std::vector<open_worker>& workers, const cost_matrix& cost,
                         const failed_workers& failed, assignment& given);

}  // namespace scheduler
