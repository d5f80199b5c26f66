/// Keeps a task that kills its worker from using up the `max_losses` of other tasks.
///
/// The loss of a worker does not show which of its tasks caused it, so it counts for all of them.
/// A task that has used half of its `max_losses` is a suspect. A worker holds at most one suspect,
/// so two tasks that were lost together run apart before either of them is DEAD.
#pragma once

#include <cstdint>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Every worker has one unit of this resource, which a suspect needs. No job can name it.
inline constexpr const char* suspect_resource = "~suspect";

inline bool is_suspect(const task_record& task, const task_definition& definition) {
  return task.losses > 0 && std::uint64_t{2} * task.losses >= definition.retry.most_losses;
}

/// Whether the task must be placed with `suspect_resource`. Older leaders do not provide it.
inline bool needs_suspect_resource(book& with, const task_record& task,
                                   const task_definition& definition) {
  return is_suspect(task, definition) && with.tree().has_level(troupe::feature_level::v0_4);
}

}  // namespace scheduler
