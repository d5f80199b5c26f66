/// What people want of jobs, runs and tasks.
#pragma once

#include <optional>
#include <string>

#include "decisions/nodes/book.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/runs/repair.hpp"

namespace scheduler {

/// A paused job begins no runs, and its tasks are given to nobody; what workers have goes on.
/// Instants that pass meanwhile are late when it resumes.
void pause_job(book& with, const std::string& job, bool paused);
/// The same for all jobs at once, however many there are. What is due when they are resumed begins
/// within ten seconds.
void pause_all(book& with, bool paused);

/// How many tasks of a pool workers may have at a time, and whether any may be given out. Made if
/// it is missing. The pool without a name is that of all tasks; while it is paused, all jobs are.
void set_pool(book& with, const std::string& pool, std::uint32_t limit, bool paused);
struct pool_change {
  std::optional<std::uint32_t> limit = {};
  std::optional<bool> paused = {};
};
/// Keeps the settings that `change` omits. A new pool has no limit, and is not paused.
void change_pool(book& with, const std::string& pool, const pool_change& change);
/// Neither limits nor pauses a pool any more. Refuses while workers have tasks of it, which would
/// not be counted afterwards, or while some wait for it. The limit of all tasks goes at any time,
/// and leaves the pause that they may have.
void delete_pool(book& with, const std::string& pool);

/// Holds back a task that no worker has, and lets it go again.
void pause_task(book& with, const task_name& name);
void resume_task(book& with, const task_name& name);

/// At once if no worker has the task, otherwise as soon as the worker agrees, or its job's grace is
/// over. Of one that is many tasks, all that are not over.
void cancel_task(book& with, const task_name& name);
/// All tasks of a run that are not over.
void cancel_all(book& with, const std::string& job, const std::string& run);

/// Ends a task that no worker has as if it were not needed, or as if it had succeeded. The task
/// may also be dead; its run then goes on.
void skip_task(book& with, const task_name& name, const rerun_options& options = {});
void mark_success(book& with, const task_name& name, const rerun_options& options = {});

/// Also of a task that waits, and of its shards and items.
void set_priority(book& with, const task_name& name, std::int32_t priority);
/// Changes a run in the backlog, or else each task of the run that has not succeeded. Returns the
/// number of those tasks. Refuses a run that has ended.
std::uint32_t set_run_priority(book& with, const run_name& name, std::int32_t priority);

}  // namespace scheduler
