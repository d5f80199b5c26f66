/// Frees the place of a run that only waits for RetryLater.
///
/// Under `overlap: allow`, such a run is postponed: it waits in the job's backlog, and its tasks
/// have no timer for their retry. Under other policies it is deferred: it stays in the index of
/// active runs, keeps its turn, and continues by its tasks' timers.
#pragma once

#include <string>
#include <vector>

#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/book.hpp"
#include "decisions/nodes/ready_index.hpp"

namespace scheduler {

/// Call it after a task has changed in a run that has, or has just had, a deferred task.
void review_deferral(book& with, const run_name& name);

/// Whether a postponed run continues with the task that the class of its lane stands for, or with
/// one of the same demand. A slot for that class could otherwise not take it.
bool fits_its_lane(book& with, const run_name& name);

/// Whether all due tasks of a postponed run have one of these demands.
bool is_unfit(book& with, const run_name& name, const unfit_work& unfit);

/// Returns a postponed run that has been taken from the backlog to it for up to a minute, if no
/// worker can take the run, and such work has its share of the places. Returns whether it has.
bool put_back_if_unfit(book& with, const std::string& job, postponed_run entry);

/// Returns the READY tasks of a run that this decision has created or continued.
std::vector<task_name> ready_tasks_of(book& with, const run_name& name);

/// Continues a postponed run that has got its turn, and has been taken from the backlog.
void continue_postponed(book& with, const std::string& job, postponed_run entry);

}  // namespace scheduler
