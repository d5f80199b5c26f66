/// The attempts of deleted runs that workers may still execute. The mount's record holds them,
/// because they also delay a job that is deleted and defined again.
#pragma once

#include <string>

#include "core/runs/attempt.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Remembers the task's current attempt until `task.until`.
void remember_stop(book& with, const task_name& name, const task_record& task);

/// Forgets an attempt whose worker has reported its end, if the attempt is remembered.
void confirm_stop(book& with, const task_name& name, const claim& by);

void forget_expired_stops(book& with);

/// The elapsed time until which a deleted run, or one that a restore has lost, counts for the job's
/// `overlap`.
instant stopping_until(book& with, const std::string& job);

/// Whether the job still waits for a run that a restore may have lost.
bool waits_after_restore(book& with, const std::string& job);
inline constexpr const char* restore_wait_reason =
    "a worker may be stopping a run that the restore has lost, for at most cancel_grace and 10 s";

}  // namespace scheduler
