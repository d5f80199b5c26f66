/// The state of the mount, a job or a run that all layers read.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Makes what a namespace consists of, where it is missing.
void make_folders(book& with);

/// The record of a job's trigger, and the newest definition. Both refuse if there is no such job.
trigger_record& trigger_of(book& with, const std::string& job);

const job_definition& newest_definition(book& with, const std::string& job);

/// The schedule of a job; nothing if it has none. Refuses one that is not understood.
std::optional<schedule> schedule_of(book& with, const job_definition& job);

/// Whether all jobs are paused (control.hpp).
bool all_are_paused(book& with);

/// Whether a hard quota of the job is full.
bool is_full(book& with, const std::string& job);

/// Refuses a run with `job "JOB" has EXCESS`. The released libraries raise `JobFull` only if the
/// error has that beginning and the code `quota_exceeded`, so neither can change.
[[noreturn]] void refuse_as_full(const std::string& job, const std::string& excess);

/// Completes the `run_order` of a job whose runs began below level 7. If they are too many for one
/// decision, it refuses, and requests a compaction.
void require_run_order(book& with, const std::string& job);

/// Refuses the decision if a hard quota of the job is full. `is_full` then holds too.
void require_quota(book& with, const std::string& job);

/// For a task that is about to be forgotten: the tasks of new runs begin with its fence, or a
/// higher one.
void keep_fence(book& with, const std::string& job, const task_record& task);

/// The same for a job that is about to be forgotten, and for the jobs that are defined after it.
void bequeath_fence(book& with, const std::string& job);

/// The lowest fence of a new attempt. It exceeds every fence that a restore has lost.
std::uint64_t fence_floor(book& with);

/// The tasks of a run, in the order of their names.
std::vector<task_name> tasks_of(book& with, const std::string& job, const std::string& run);

/// Returns true while the run's blocked tasks must keep their state, because a bulk operation has
/// changed only some of the tasks that they depend on.
bool is_frozen(book& with, const std::string& job, const std::string& run);

/// Returns true while the run is being cancelled or deleted. Its tasks are not assigned then.
bool is_stopping(book& with, const std::string& job, const std::string& run);

/// Returns true if the run or its job is being deleted, so that any of its tasks may be missing.
bool is_being_deleted(book& with, const std::string& job, const std::string& run);

/// Returns null if the definition is corrupt or missing.
const known_job* readable_definition(book& with, const std::string& job, std::uint32_t revision);

}  // namespace scheduler
