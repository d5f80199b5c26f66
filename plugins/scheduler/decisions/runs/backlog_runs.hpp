/// Turns the runs of a job's backlog into full runs.
#pragma once

#include <cstdint>
#include <string>

#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Without room, a job has at most so many active runs from its backlog. They use the reserve above
/// the limit, and their ends free room, so a backlog that has filled a limit still drains.
inline constexpr std::size_t max_runs_without_room = 4;

enum class reserve_use : std::uint8_t {
  forbidden,  ///< A refusal would fail a report or a start.
  allowed,
};

/// Whether runs in line, due postponed runs, or repairs of `rerun_failed`, wait for a place.
bool has_backlog_line(book& with, const std::string& job);
/// Whether the job has repairs or due postponed runs, which pass work that no worker can take.
bool may_pass_unfit_work(book& with, const std::string& job);

/// Returns how many runs may leave the backlog now, if they get slots. It evicts to make room.
std::size_t free_places(book& with, const std::string& job);

/// Creates or continues the first run of a lane. Returns false, and does nothing, if the job has no
/// free place, or the decision no budget.
bool start_from_lane(book& with, const std::string& job, const lane_run& next);

/// Starts what leaves the backlog without a slot, as far as `admit` and the decision's budget
/// allow: repairs, the runs of a job without `known_job::first_task` or without room, and the
/// postponed runs that do not fit their lanes. Returns true if nothing of that is left to do.
/// @param free_slots the slots that could take a task of the job at once; repairs get so many
bool release_from_backlog(book& with, const std::string& job, std::size_t free_slots,
                          reserve_use reserve);

/// These return false, and do nothing, if the run is not in the backlog.
bool start_from_backlog_now(book& with, const std::string& job, const std::string& run);
bool cancel_in_backlog(book& with, const std::string& job, const std::string& run);

/// Starts or continues a run of the backlog out of its turn, also above `max_active`. Returns false
/// if it is held or not due, if the job is paused, or if the job or this decision has no room.
bool leave_line_early(book& with, const std::string& job, const run_in_line& run);

/// Ends the hold on a started run. Returns false if there is none. The first tasks of a large run
/// can get a worker at once, and the others when their timers ring.
bool release_started_run(book& with, const std::string& job, const std::string& run);
/// Continues a started or postponed run at once if a restore has held it.
void continue_held_now(book& with, const std::string& job, const std::string& run);
/// Cancels a postponed run that a restore has held.
void dismiss_postponed(book& with, const std::string& job, const postponed_run& run);

/// Applies the next part of the job's `held_decision`.
void apply_held_decision(book& with, const std::string& job);

/// Returns the elapsed time at which the backlog needs the job's timer, or 0. `is_settled` saves
/// the check whether a run could leave.
instant backlog_alarm(book& with, const std::string& job, bool is_settled = false);

/// Whether the limits have room for one more full run of the job.
bool has_room_to_leave(book& with, const std::string& job);

}  // namespace scheduler
