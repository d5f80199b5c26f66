/// Keeps tasks from handlers that were probably not written for them, and from workers that have
/// failed them, while better workers are free.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "core/assignment/assignment.hpp"

namespace scheduler {

/// Whether the worker is a handler that takes the tasks of every job.
inline bool is_general_handler(const open_worker& worker) noexcept {
  return worker.kind == worker_kind::handler && (!worker.jobs || worker.jobs->named.empty());
}

/// Whether the worker is a handler that would ignore the task's command, or that names no job.
inline bool is_fallback(const open_task& task, const open_worker& worker) noexcept {
  if (task.needs->kind == worker_kind::any) return worker.kind == worker_kind::handler;
  return is_general_handler(worker);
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
