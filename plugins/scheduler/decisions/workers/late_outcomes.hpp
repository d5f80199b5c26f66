/// Outcomes that arrive after `worker_grace`, when the task waits for another attempt.
#pragma once

#include <string_view>

#include "core/runs/attempt.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// With this class, a worker says that it has no outcome, because it has stopped the attempt.
inline constexpr std::string_view restart_error_class = "worker-restarted";

/// Returns the attempt of this claim if it ended with the loss of its worker, and no later attempt
/// can have started. Otherwise returns null.
attempt_record* find_lost_attempt(book& with, const task_name& name, const claim& by);

/// Makes that attempt RUNNING again, and returns its task, or else null. The attempt has no
/// assignment, so the caller must end it in the same decision.
task_record* resume_lost_attempt(book& with, const task_name& name, const claim& by);

}  // namespace scheduler
