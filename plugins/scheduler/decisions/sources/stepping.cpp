#include "decisions/sources/stepping.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "decisions/nodes/job_state.hpp"

namespace scheduler {

namespace {

/// Ends a backfill's range at `until`. The schedule starts the later fire times when they come.
void shorten_backfill(book& with, const std::string& job, instant until) {
  auto& trigger = trigger_of(with, job);
  with.seen.notices.push_back(
      {"scheduler_backfill_shortened", job, "", "",
       troupe::formatted("the clock stepped back, so the backfill ends at {} instead of {}; the "
                         "schedule starts the later fire times",
                         run_of(until), run_of(trigger.backfill_until))});
  trigger.backfill_until = until;
}

/// After a step backwards, the schedule goes on from `landed`. The fire times that come again start
/// runs unless they have one. After a setback of a few seconds, the schedule only waits.
void rewind_schedule(book& with, const std::string& job, instant landed) {
  auto& trigger = trigger_of(with, job);
  auto& gaps = trigger.gaps;
  const auto horizon = with.now() + step_notice_time;
  if (gaps.missed_until > with.now() + look_at_paused) gaps.missed_until = 0;
  if (trigger.backfill_from != 0 && trigger.backfill_until > horizon)
    shorten_backfill(with, job, landed);
  if (trigger.last <= horizon) return;
  gaps.repeated_until = std::max(gaps.repeated_until, trigger.last);
  trigger.last = landed;
  std::erase_if(trigger.queued, [&](instant due) { return due > landed; });
}

}  // namespace

duration follow_steps(book& with, const std::string& job) {
  auto& trigger = trigger_of(with, job);
  auto& gaps = trigger.gaps;
  const auto now = with.now();
  const auto step = with.clock_offset() - std::exchange(gaps.clock_offset, with.clock_offset());
  // The earliest time that the clock can have shown right after the step.
  auto landed = now - step_notice_time;
  if (trigger.last + step <= now) landed = std::max(landed, trigger.last + step);
  rewind_schedule(with, job, landed);
  if (step <= 0) return step;
  gaps.stepped_at = now;
  gaps.step = step;
  if (step > newest_definition(with, job).misfire.tolerance)
    gaps.missed_until = std::max(gaps.missed_until, landed);
  return step;
}

}  // namespace scheduler
