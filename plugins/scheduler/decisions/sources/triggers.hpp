/// What begins the runs of jobs: time, people who make up for a range, other jobs, and events.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/cron/firing.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The trigger of a job has come up: begins what is due, by the job's rules for what is late and
/// what overlaps, and what waits for room: instants, runs that follow others, events, a backfill.
/// As much as fits one decision; the trigger is armed for the rest. Does nothing without the job.
void fire(book& with, const std::string& job);

/// Whether an event, a followed run or a backfill is pending because its run does not fit the tree.
bool waits_for_room(book& with, const std::string& job);

/// Whether another source takes the job's next free place before the backlog.
bool has_prior_request(book& with, const std::string& job);

/// Begins to release or to cancel the job's held runs. Refuses while an earlier decision goes on.
void decide_held_runs(book& with, const std::string& job, const held_decision& decision);

/// Arms a job's trigger for its next instant, or for now if something waits that could begin.
void arm_trigger(book& with, const std::string& job);

/// Whether the job needs `fire` because calendar time has stepped since its timer was set.
bool is_off_schedule(book& with, const std::string& job);

/// Marks the fire times of a job's pause as missed. Call it when the job is resumed.
void end_pause(book& with, const std::string& job);

/// Returns the fire times of a restore's lost interval that the job's schedule has not reached, as
/// in a pause. If the schedule continued now, it would hold `fire` and drop `dropped`.
due_instants undecided_lost_fire_times(book& with, const std::string& job);

/// The first `limit` fire times that a backfill of [from, until] covers, oldest first.
std::vector<instant> backfill_times(book& with, const std::string& job, instant from, instant until,
                                    std::size_t limit);

/// Makes up for the past instants of [from, until] that are due by the schedule and have had no
/// run, `at_a_time` runs together. Refuses while another backfill of the job goes on.
void backfill(book& with, const std::string& job, instant from, instant until,
              std::uint32_t at_a_time, const backfill_options& options = {});

/// Begins no more of them; those that are active go on. Refuses if there is no backfill.
void stop_backfill(book& with, const std::string& job);

/// After the end of a run: arms the job's timer for now, if a request can use the room.
void wake_sources(book& with, const std::string& job);

/// Lets the job start runs although a worker may still execute one that a restore has lost. Refuses
/// if the job does not wait for that.
void end_restore_wait(book& with, const std::string& job);

}  // namespace scheduler
