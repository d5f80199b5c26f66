/// Keeps tasks from handlers that were probably not written for them, while better workers are
/// free.
#pragma once

#include <cstddef>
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

/// Moves each task from a fallback to the least loaded other worker that has room, unless that
/// costs more or spreads the task's group less evenly. No task loses its place.
/// @param tasks the most important first
void leave_fallbacks(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers,
                     const cost_matrix& cost, assignment& given);

}  // namespace scheduler
