/// Decides what becomes of a request for a run, from any source.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "core/cron/firing.hpp"
#include "core/runs/run_limits.hpp"

namespace scheduler {

enum class run_source : std::uint8_t {
  fire_time,
  follows,
  event,    ///< A znode below `events/JOB`, from another recipe or a client.
  failure,  ///< The event of another job's `on_failure`.
  manual,
  backfill,
  repair,       ///< A repair of a finished run.
  queued_time,  ///< A fire time that got `enqueue`, and is first in line.
  waiting_run,  ///< A run that got `wait`, and is first in line.
  backlog_run,  ///< The run whose turn it is in the backlog.
  none,         ///< No source has a request that could start. The verdict is `hold`.
};

/// A job's unfinished runs and queued fire times. Postponed runs are in none of the counts.
struct job_load {
  std::size_t active = 0;     ///< The runs outside a backfill.
  std::size_t executing = 0;  ///< The runs that have their turn, without overlapping backfills.
  std::size_t waiting = 0;
  std::size_t queued = 0;
  std::size_t backfills = 0, max_backfills = 0;
  bool catching_up = false;        ///< A backfill has delayed the job's other runs.
  bool is_stopping = false;        ///< Workers may still run the tasks of a deleted or lost run.
  bool executes_backfill = false;  ///< A backfill's run has the turn.
  std::size_t deferred = 0;        ///< The executing runs that only wait for RetryLater.
  std::size_t in_line = 0;         ///< The runs in the backlog that wait for their turn.
  bool has_due_postponed = false;  ///< A postponed run waits for its turn.
  std::size_t overlapping = 0;     ///< The runs of a backfill that do not take turns.

  /// The runs that `max_active` limits. A backfill's run that takes turns executes alone.
  [[nodiscard]] std::size_t counted() const noexcept {
    return active - std::min(deferred, active) + overlapping;
  }
  /// Under `allow`, the counted runs that do not wait for a place.
  [[nodiscard]] std::size_t running() const noexcept {
    return counted() - std::min(waiting, counted());
  }
  [[nodiscard]] bool has_line() const noexcept { return in_line > 0 || has_due_postponed; }
  [[nodiscard]] bool is_executing() const noexcept { return executing > 0 || is_stopping; }
  [[nodiscard]] bool is_idle() const noexcept { return !is_executing() && waiting + queued == 0; }
};

enum class admission : std::uint8_t {
  start,
  wait,     ///< The run is created, and starts no task before its turn.
  enqueue,  ///< The fire time joins the job's queue.
  hold,     ///< The request stays with its source, which offers it again.
  replace,  ///< The caller cancels the runs that `replace` does not spare, and asks again.
  drop,     ///< The request starts no run, and `explain` names it.
  refuse,   ///< The caller gets an error.
  backlog,  ///< The run joins the job's backlog.
};

struct admission_request {
  run_source source = run_source::manual;
  bool now = false;            ///< The run passes `overlap`, and the backlog below `max_active`.
  bool has_replaced = false;   ///< The caller has acted on the answer `replace`.
  bool from_backfill = false;  ///< The waiting run, or the followed run, belongs to a backfill.
  /// A run outside a backfill has outlasted the whole period before this fire time. The job then
  /// overlaps by itself, and its queue would never drain.
  bool is_overrun = false;
  bool is_scheduled = false;  ///< The run has a start time that has not come.
  bool is_saturated = false;  ///< The run has to wait for a free slot, or for its tenant.
  bool must_run = false;      ///< The event is another recipe's message, which `forbid` lets wait.
};

struct admission_result {
  admission verdict = admission::hold;
  bool catching_up = false;  ///< The next value of `job_load::catching_up`.
};

/// The limit of queued fire times while a job catches up.
inline constexpr std::size_t max_delayed_fire_times = 1'000;

admission_result admit(const overlap_rules& rules, const job_load& load,
                       const admission_request& request);

}  // namespace scheduler
