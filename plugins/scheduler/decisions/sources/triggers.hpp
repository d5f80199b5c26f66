/// What begins the runs of jobs: time, people who make up for a range, other jobs, and events.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/cron/firing.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The schedule of a job; nothing if it has none. Refuses one that is not understood.
std::optional<schedule> schedule_of(book& with, const job_definition& job);

/// The trigger of a job has come up: begins what is due, by the job's rules for what is late and
/// what overlaps, and what waits for room: instants, runs that follow others, events, a backfill.
/// As much as fits one decision; the trigger is armed for the rest. Does nothing without the job.
void fire(book& with, const std::string& job);

/// Whether an event, a followed run or a backfill is pending because its run does not fit the tree.
bool waits_for_room(book& with, const std::string& job);

/// Whether all jobs are paused (control.hpp).
bool all_are_paused(book& with);

/// Arms a job's trigger for its next instant, or for now if something waits that could begin.
void arm_trigger(book& with, const std::string& job);

/// The leader notices a clock step within this time.
inline constexpr duration step_notice_time = 5'000;

/// Whether the job needs `fire` because calendar time has stepped since its timer was set.
bool is_off_schedule(book& with, const std::string& job);

/// Marks the fire times of a job's pause as missed. Call it when the job is resumed.
void end_pause(book& with, const std::string& job);

/// The calendar time from which a run's SLA counts. It leaves out a clock step before the start.
instant sla_start(book& with, const std::string& job, const run_record& run);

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

/// A run is over: what waits for that begins soon, and so do the runs of jobs that follow it.
void run_ended(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
