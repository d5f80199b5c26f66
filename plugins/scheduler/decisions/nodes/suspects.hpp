/// Keeps a task that kills its worker from using up the `max_losses` of other tasks.
///
/// The loss of a worker does not show which of its tasks caused it, so it counts for all of them.
/// A task that has used half of its `max_losses` is a suspect. A worker holds at most one suspect,
/// so two tasks that were lost together run apart before either of them is DEAD. A suspect whose
/// next loss makes it DEAD shares a worker with no task that has lost one. Tasks with the largest
/// `max_losses` are exempt: they own shards and never end, so the suspect would wait for ever.
#pragma once

#include <cstdint>
#include <limits>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Every worker has `suspect_capacity` units of this resource. No job can name it.
inline constexpr const char* suspect_resource = "~suspect";
/// Holds one suspect and, in all other slots of the largest worker, tasks that need one unit.
inline constexpr std::int64_t suspect_capacity = 20'002;

/// Returns how much of `suspect_resource` the task needs.
inline std::int64_t suspect_units(const task_record& task, const task_definition& definition) {
  const auto max_losses = definition.retry.most_losses;
  if (task.losses == 0 || max_losses == std::numeric_limits<std::uint32_t>::max()) return 0;
  if (task.losses >= max_losses) return suspect_capacity;
  return std::uint64_t{2} * task.losses >= max_losses ? (suspect_capacity / 2) + 1 : 1;
}

}  // namespace scheduler
