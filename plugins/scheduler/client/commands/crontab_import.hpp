/// The steps of `troupe tasks apply --crontab` that depend on the server's state.
#pragma once

#include <span>
#include <string>

#include "client/commands/job_source.hpp"
#include "client/commands/task_verbs.hpp"

namespace troupe::cli {

/// Names a crontab's jobs with `--prefix`, else with the prefix of the crontab's earlier import,
/// else with the caller's name if the caller may define only such jobs. `lines` is not empty.
void name_imported_jobs(std::span<sourced_job> lines, const task_wish& wish, task_door& door,
                        workplace& at);

/// Whether a worker has a task of the job.
bool is_job_executing(const std::string& job, const std::string& mount, task_door& door);

/// Removes the schedule, and the keys that need one.
void remove_schedule(scheduler::job_definition& job);

/// Removes the job's schedule, and cancels its runs that no worker has.
void unschedule_job(scheduler::job_definition job, const std::string& mount, task_door& door);

}  // namespace troupe::cli
