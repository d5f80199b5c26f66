/// A job's unfinished runs, and what they mean for the admission of another one.
///
/// The job's trigger lists them. If `max_active` exceeds `max_listed_runs`, the runs outside a
/// backfill are in an index instead (job_lists.hpp), so that admission reads only the trigger's
/// counts. So are the runs that repairs and `--now` add to a long list.
#pragma once

#include <string>
#include <vector>

#include "core/runs/admission.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Adds a run that has just become active.
void add_active_run(book& with, const std::string& job, const std::string& run);

/// Does nothing if the run is postponed or not active. The run must exist, but may be corrupt.
void remove_active_run(book& with, const std::string& job, const std::string& run);

/// Notes that a run has stopped waiting.
void note_released(book& with, const std::string& job, const std::string& run);

/// Notes whether an executing run only waits for RetryLater. Such a run moves into the index for
/// good, because thousands may continue at once. Returns false if nothing has changed.
bool set_deferred(book& with, const std::string& job, const std::string& run, bool is_deferred);

/// The listed runs, and up to `max_indexed` each of the indexed waiting and executing runs, and
/// of the postponed ones. Adds the cost of reading those to the budget.
std::vector<std::string> active_runs(book& with, const std::string& job,
                                     std::uint32_t max_indexed = UINT32_MAX);

/// Returns the cursors of the first `limit` active runs after the cursor `after`, which is empty at
/// first. A walk misses no run that stays active.
std::vector<std::string> active_runs_after(book& with, const std::string& job,
                                           const std::string& after, std::size_t limit);
std::string run_at_cursor(const std::string& cursor);

struct job_line {
  overlap_rules rules;
  job_load load = {};
  std::string last_executing = {};  ///< Empty if only the index has one; see `executing_run`.
  std::string first_waiting = {};
};

job_line line_of_job(book& with, const std::string& job);
/// Names one of the line's executing runs, of which there must be some.
std::string executing_run(book& with, const std::string& job, const job_line& line);

/// Renews the part of a load that describes the backlog.
void count_backlog(const trigger_record& trigger, job_load& load);

/// Returns null for a quarantined run, which counts as executing.
const run_record* readable_run(book& with, const std::string& job, const std::string& run);

/// The calendar time since which the run has been waiting, or executing.
instant turn_time(const book& with, const run_record& run);

/// Returns why a run is held or waits its turn, or an empty text if it does not.
std::string waiting_reason(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
