/// What the reference model of a job remembers.
#pragma once

#include <deque>
#include <set>
#include <string>

#include "backlog_model.hpp"
#include "run_model.hpp"

namespace scheduler_model {

/// A job with a schedule fires at the multiples of this time.
inline constexpr scheduler::duration fire_interval = 10'000;

enum class origin : std::uint8_t { fire_time, follows, event, failure, manual, backfill, repair };

struct admitted_run {
  run_model graph;
  origin from;
  run_state state = run_state::active;
  bool waiting = false;
  bool counts = true;  ///< False for a backfill that does not take turns.
  bool is_backfill = false;
  instant since = 0;            ///< When it began to wait, or to execute.
  instant not_before = 0;       ///< The start time of a run that was cancelled in the backlog.
  waiting_run in_backlog = {};  ///< How it waits when it is postponed.
};

struct ended_run {
  std::string name;
  bool succeeded = false;
  bool is_announced = false;
  bool is_backfill = false;
};

/// The events in a job's past that decide whether it has caught up.
enum class job_event : std::uint8_t {
  backfill_run,       ///< A run of a backfill that takes turns has arrived, or has got its turn.
  followed_backfill,  ///< A backfill's run has ended in the followed job.
  fire_time_delayed,  ///< A fire time has had to wait for a backfill's run, or for a deleted run.
  idle,               ///< Nothing executed, waited or was pending.
  period_outlasted,   ///< A run outside a backfill has outlasted a whole period of the schedule.
};

struct backfill_model {
  std::deque<std::string> names = {};  ///< The remaining fire times.
  std::size_t at_a_time = 0;
  bool now = false, force = false;
  instant lost_until = 0;              ///< The job's, when the backfill began.
  std::string watermark = {};          ///< Likewise.
  std::set<std::string> evicted = {};  ///< Since then.
};

/// The priority of a run that has none of its own.
inline std::int32_t usual_priority(const scheduler::job_definition& job) {
  return std::ranges::max(job.tasks, {}, &scheduler::task_definition::priority).priority;
}

}  // namespace scheduler_model
