/// What the scheduler remembers, one struct per kind of node (layout.hpp). All times are in
/// milliseconds since the Unix epoch; 0 means "not". The times of tasks and their attempts are
/// elapsed time, and all others are calendar time.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "core/assignment/placement.hpp"
#include "core/runs/dropped.hpp"
#include "core/runs/job.hpp"
#include "core/runs/start_id.hpp"
#include "core/runs/task_state.hpp"
#include "core/runs/worker_drain.hpp"
#include "core/znodes/worker_record.hpp"

namespace scheduler {

/// jobs/<job>: which of its definitions counts.
struct job_record {
  std::uint32_t revision = 0;  ///< the newest
  bool paused = false;
  bool deleted = false;                ///< what is left of it goes in pieces
  std::vector<std::string> followers;  ///< jobs whose runs follow those of this one
  bool by_program = false;  ///< A program's `define` may replace the definition.
  bool is_upgraded = false;  ///< It was defined, or has succeeded, under the rules of 0.9.
  bool operator==(const job_record&) const = default;
};

/// How clock steps and pauses affect a job's fire times.
struct schedule_gaps {
  duration clock_offset = 0;   ///< The sum of the steps that the schedule has followed.
  instant missed_until = 0;    ///< Fire times up to here are missed, whatever the tolerance.
  instant repeated_until = 0;  ///< Fire times up to here come again after a step backwards.
  instant stepped_at = 0;      ///< When the newest step forwards was noticed.
  duration step = 0;           ///< The size of that step.
  bool operator==(const schedule_gaps&) const = default;
};

struct backfill_options {
  bool now = false;    ///< The runs neither wait for the job's other runs, nor delay them.
  bool force = false;  ///< The range includes the fire times that may have run without a record.
  std::string user = {};
  bool operator==(const backfill_options&) const = default;
};

/// An attempt of a deleted run that its worker may still execute. The names are hashes, because all
/// jobs share the znode.
struct unconfirmed_stop {
  std::string job;
  std::string attempt;  ///< Empty if it stands for several attempts, which no report confirms.
  instant until = 0;    ///< The end of `cancel_grace`, in elapsed time.
  bool operator==(const unconfirmed_stop&) const = default;
};

/// The events behind a job's findings, which must outlast a leader. The times are elapsed time.
struct job_incidents {
  instant overdue_at = 0;  ///< When a run or task last missed its SLA.
  instant unannounced_at = 0;  ///< When a failure last did not reach its `on_failure`.
  std::uint32_t replaced_runs = 0;  ///< Since a run last succeeded or failed.
  bool operator==(const job_incidents&) const = default;
};

inline constexpr std::size_t max_tenant_bytes = 64;

/// The values that a start gives its run. They pass unchanged from the call through admission and
/// the backlog, until the run is created.
struct run_inputs {
  /// Equal keys are one run, as long as the key is remembered.
  std::string key = {};
  std::string parameters = {};
  std::string user = {};                 ///< Empty without a login.
  std::int32_t priority = no_priority;   ///< Replaces the priorities of all tasks.
  bool allow_empty = false;              ///< The job's parameters do not replace empty ones.
  std::string tenant = {};               ///< Tenants take turns in the backlog.
  std::uint64_t start_id = no_start_id;  ///< The same in all attempts of one start.
  run_placement placement = {};

  [[nodiscard]] bool takes_job_parameters() const noexcept {
    return parameters.empty() && !allow_empty;
  }
  bool operator==(const run_inputs&) const = default;
};

/// The numbers are stored.
enum class backlog_state : std::uint8_t {
  scheduled,  ///< Its start time has not come.
  in_line,    ///< It waits for its turn.
  held,       ///< It may have run in a restore's lost interval, and waits for an operator.
};

/// A run in a job's backlog, which has no tasks yet.
struct backlog_run {
  std::string run = {};  ///< The name of the record's znode.
  backlog_state state = backlog_state::in_line;
  instant time = 0;      ///< Its start time. In line, the elapsed time since which it has waited.
  bool is_date = false;  ///< `time` is calendar time.
  std::uint64_t sequence = 0;          ///< The order of submission.
  std::int32_t rank = least_priority;  ///< The priority at which it waits.
  run_inputs inputs = {};              ///< The key is empty unless the run's name is a hash.
  /// It is held, and had no start time in the lost interval: it was in line, or booked for later.
  bool was_in_line = false;
  bool operator==(const backlog_run&) const = default;
};

/// An operator's decision on the held runs with a start time in a range. It may need several
/// transactions.
struct held_decision {
  instant from = 0, until = 0;  ///< Both are 0 if there is none.
  bool dismisses = false;       ///< The runs are cancelled. Otherwise they join the line.
  /// The dismissal spares the runs that were in line or postponed. `until` is then `end_of_time`.
  bool keeps_line = false;
  std::uint64_t from_sequence = 0;  ///< With `from`, the first run that it has not examined.

  static constexpr instant end_of_time = std::numeric_limits<instant>::max();
  bool operator==(const held_decision&) const = default;
};

/// The cut-off with which a restore holds a backlog, until each of its runs has been moved.
struct backlog_hold {
  std::uint64_t sequence = 0;  ///< It covers the runs up to this number; 0 if there is none.
  std::uint32_t runs = 0;      ///< At most so many covered runs have yet to be moved.
  duration clock_offset = 0;   ///< The sum of the clock steps before the restore.
  std::string cursor = {};     ///< The key in the backlog's index at which the moves continue.
  bool operator==(const backlog_hold&) const = default;
};

/// The part of a job's trigger that describes its backlog.
struct backlog_record {
  std::uint32_t in_line = 0, scheduled = 0, held = 0;
  std::uint64_t bytes = 0;     ///< The approximate size of all runs.
  std::uint64_t sequence = 0;  ///< The last number that a run or a turn has got.
  std::string last_turn = {};  ///< Retired. It is kept for a leader of 0.8.0.
  bool overtook = false;       ///< The classes' `is_overtaken`, while none offers a lane.
  held_decision decided = {};
  std::uint32_t restore_epoch = 0;  ///< The epoch of the mount's fence at the last change.
  std::uint32_t restored = 0;       ///< The runs that were in line at the last restore.
  instant restored_at = 0;          ///< Elapsed time.
  bool repaired_last = false;       ///< A repair of `rerun_failed` has taken the last place.
  std::uint32_t postponed = 0;      ///< The active runs that wait here.
  std::uint32_t due_lanes = 0;      ///< The lanes whose first postponed run waits for its turn.
  std::uint32_t held_in_line = 0;   ///< The runs with `was_in_line`.
  backlog_hold hold = {};

  /// The runs that have not started.
  [[nodiscard]] std::uint32_t size() const noexcept { return in_line + scheduled + held; }
  /// The runs that `max_backlog` limits.
  [[nodiscard]] std::uint32_t total() const noexcept { return size() + postponed; }
  /// Meanwhile, no run takes a turn, and no start time comes.
  [[nodiscard]] bool is_being_held() const noexcept { return hold.sequence != 0; }
  [[nodiscard]] bool has_line() const noexcept {
    return (in_line > 0 || due_lanes > 0) && !is_being_held();
  }
  bool operator==(const backlog_record&) const = default;
};

/// Marks runs of a backlog as deleted. No two cut-offs cover the same run.
struct backlog_cutoff {
  std::optional<std::string> tenant = {};  ///< Without one, it covers all tenants.
  std::uint64_t sequence = 0;              ///< It covers the runs up to this number.
  std::uint32_t runs = 0;                  ///< The covered runs that are still stored; never 0.
  bool operator==(const backlog_cutoff&) const = default;
};

/// The deleted runs that a backlog has yet to remove.
struct backlog_deletion {
  std::vector<backlog_cutoff> cutoffs = {};
  std::string cursor = {};  ///< The key in the backlog's index at which the removal continues.
  bool operator==(const backlog_deletion&) const = default;
};

/// triggers/<job>: when it is due, and which of its runs are not over.
struct trigger_record {
  instant last = 0;                 ///< the newest instant that was dealt with
  instant next = 0;                 ///< the next one; 0: none
  std::vector<std::string> active;  ///< runs, oldest first
  std::vector<instant> queued;      ///< instants that wait for a run to end
  instant backfill_from = 0;        ///< the next instant of a range that is made up for; 0: none
  instant backfill_until = 0;
  std::uint32_t backfill_active = 0;   ///< of its runs, so many at a time
  std::string timer;                   ///< the path of its entry among the timers; empty: none
  std::vector<std::string> following;  ///< runs of other jobs that are to be followed
  /// Of the tasks of new runs. Runs that are gone had none above it, so that whoever still works on
  /// one of them has no right to another one with the same name.
  std::uint64_t fence = 1;
  schedule_gaps gaps = {};
  std::string newest_finished = {};  ///< Of the finished runs, the one that began last.
  instant newest_begun = 0;          ///< When that run began.
  bool failing = false;              ///< That run has failed.
  instant last_success = 0;          ///< When a run last ended with success.
  bool catching_up = false;          ///< A backfill has delayed the other runs (admission.hpp).
  backfill_options backfill = {};
  /// The end of the wait after a restore. In data from below level 6, also that of the `stops`.
  instant stopping_until = 0;
  /// In the parent znode: the end of the newest lost interval. In a job's znode: the parent's
  /// value when the job's newest backfill began.
  instant lost_until = 0;
  std::vector<instant> held = {};  ///< Fire times that may have run in a lost interval; ascending.
  /// The active runs that are in the job's index, and not in `active`.
  std::uint32_t indexed_executing = 0, indexed_waiting = 0;
  std::vector<unconfirmed_stop> stops = {};  ///< Only in the parent znode.
  job_incidents incidents = {};
  std::uint32_t deferred = 0;  ///< The indexed runs that only wait for RetryLater.
  backlog_record backlog = {};
  backlog_deletion deletion = {};

  [[nodiscard]] std::size_t active_count() const noexcept {
    return active.size() + indexed_executing + indexed_waiting + backlog.postponed;
  }
  /// The active runs that do not just wait for RetryLater.
  [[nodiscard]] std::size_t placed_count() const noexcept {
    return active_count() - deferred - backlog.postponed;
  }
  bool operator==(const trigger_record&) const = default;
};

/// The numbers are those of schemas/scheduler.capnp.
enum class run_state : std::uint8_t { active, succeeded, failed, cancelled };
enum class run_cause : std::uint8_t { trigger, request, backfill, upstream, event };

/// The place of a run that RetryLater has postponed, in its job's backlog.
struct postponement {
  instant until = 0;           ///< When the run is due, in elapsed time.
  std::uint64_t sequence = 0;  ///< From the backlog's `sequence`; 0 if the run is not postponed.
  std::int32_t rank = least_priority;
  bool operator==(const postponement&) const = default;
};

/// runs/<job>/<run>.
struct run_record {
  std::uint32_t revision = 0;  ///< of the job's definition
  instant due = 0;             ///< the instant that it stands for
  instant begun = 0;
  instant ended = 0;
  run_state state = run_state::active;
  run_cause cause = run_cause::trigger;
  std::uint32_t tasks = 0;  ///< also those that came from items
  std::uint32_t over = 0;
  std::uint32_t failed = 0;  ///< dead
  std::uint32_t cancelled = 0;
  bool withdrawn = false;  ///< cancelled: workers are asked to give up what they have of it
  bool overdue = false;    ///< it is later than promised, and that was told
  std::string timer = {};  ///< Path of the timer of its SLA, or of a refused announcement.
  /// Set once the run stays beyond `keep_runs` (history.hpp): its end, in elapsed time.
  instant retained_end = 0;
  instant repaired = 0;    ///< When a repair last made it active again, in elapsed time.
  bool announced = false;  ///< It had failed before that repair, and no task has died since.
  bool waiting = false;    ///< It is active, but starts no task before its turn (admission.hpp).
  bool overlaps = false;   ///< It belongs to a backfill that does not take turns.
  bool handles_failure = false;  ///< Another job's `on_failure` has started it.
  instant released = 0;          ///< When it last stopped waiting, in elapsed time.
  std::string started_by = {}, repaired_by = {};  ///< Users; empty without a login.
  std::string key = {};  ///< Only if the run's name is the hash of its key.
  std::string tenant = {};
  std::int32_t priority = no_priority;  ///< The priority that the run was started with.
  std::uint32_t deferred_tasks = 0;
  std::uint64_t start_id = no_start_id;
  postponement postponed = {};
  run_placement placement = {};
  instant patient_until = 0;  ///< The end of the placement's patience, in elapsed time.

  [[nodiscard]] bool is_postponed() const noexcept { return postponed.sequence != 0; }
  bool operator==(const run_record&) const = default;
};

/// triggers/<job>/rerun: the progress of `rerun_failed`.
struct rerun_record {
  std::string after = {};  ///< The last entry of the index of failed runs that was handled.
  instant requested = 0;   ///< Later failures are left out; elapsed time.
  bool latest = false;
  std::string user = {};
  bool operator==(const rerun_record&) const = default;
};

/// The numbers are stored. A rerun first resets its tasks to BLOCKED, and then releases them.
enum class bulk_phase : std::uint8_t { cancel, reset, release, remove };

/// A repair's action on one task of the definition and its items. The numbers are stored.
enum class repair_step : std::uint8_t {
  keep,
  unsuccessful,   ///< Repeats those that have ended without success.
  skipped,        ///< Repeats those that a dependency rule has skipped.
  all,            ///< Repeats all; a fanned-out task waits for its upstream tasks again.
  new_items,      ///< Like `all`, but deletes the items, because their source is repeated.
  succeed_items,  ///< Marks the dead and cancelled items as succeeded.
  skip_items,     ///< Skips the dead and cancelled items.
  drop_items,     ///< Deletes the items, and keeps the outcome of their group.
};
inline constexpr std::size_t repair_steps = 8;

/// runs/<job>/<run>/~bulk: an operation on the whole run that takes several transactions.
struct bulk_record {
  bulk_phase phase = bulk_phase::cancel;
  reason why = reason::cancel_requested;  ///< The reason that cancelled tasks get.
  std::uint32_t definition = 0;           ///< Earlier tasks of the job's definition are done.
  std::uint32_t position = 0;             ///< How many of that task and its items are done.
  /// Each task has a step for `reset`. Empty means `unsuccessful`.
  std::vector<repair_step> plan = {};
  bool operator==(const bulk_record&) const = default;
};

/// One attempt of a task, for its history.
struct attempt_record {
  std::uint32_t number = 0;
  std::uint64_t fence = 0;
  std::string worker;
  instant assigned = 0;
  instant started = 0;
  instant ended = 0;
  reason why = reason::created;  ///< how it ended
  std::string error;
  std::string explanation;  ///< why this worker: the alternatives with their scores
  std::string log = {};     ///< where the worker keeps what it wrote meanwhile, in its own words
  std::string note = {};    ///< The worker's remark, such as that it has masked the result.
  bool operator==(const attempt_record&) const = default;
};
/// Older ones are forgotten.
inline constexpr std::size_t most_attempts_kept = 10;

/// runs/<job>/<run>/<task>. What does not change is in the job's definition.
struct task_record {
  task_state state = task_state::blocked;
  reason why = reason::created;
  std::uint32_t definition = 0;  ///< number of its definition in the job
  std::uint32_t attempt = 0;     ///< 0 before the first
  std::uint32_t losses = 0;      ///< attempts whose worker was lost
  /// Attempts that do not count: losses, what was given back or taken away, those before a rerun.
  std::uint32_t forgiven = 0;
  std::uint64_t fence = 1;  ///< only who has this one may say anything about the task
  std::int32_t priority = 0;
  instant first_ready = 0;                  ///< schedule-to-close counts from here
  instant ready = 0;                        ///< schedule-to-start counts from here
  instant until = 0;                        ///< end of SCHEDULED, RETRY_WAIT, LOST and CANCELLING
  instant heartbeat = 0;                    ///< the last sign of life
  task_state before = task_state::blocked;  ///< PAUSED: where it comes back to
  upstream_counts upstream;
  std::uint32_t items = 0;  ///< of a task that is many: how many; its own record waits for them
  bool expanded = false;    ///< it is many, and they exist
  std::string item;         ///< of one of many: its item
  std::string progress;     ///< what the worker said last
  std::string result;       ///< of SUCCEEDED
  std::string place;        ///< the path of its entry among the ready ones; empty: none
  std::string timer;        ///< the path of its entry among the timers; empty: none
  std::vector<attempt_record> attempts;  ///< oldest first; the last one is the present one
  bool overdue = false;                  ///< it is later than promised, and that was told
  /// It is many, and they have yet to go, be skipped or be cancelled; its timer is due.
  bool behind = false;
  /// A repair repeats the inputs of its current attempt, or of the items of this ended group.
  bool stale = false;
  bool deferred = false;  ///< It is in RETRY_WAIT because of RetryLater.
  bool operator==(const task_record&) const = default;
};

/// inbox/<worker>: what the worker has.
struct holding_record {
  std::uint64_t session = 0;  ///< the worker's, when it was last seen
  bool gone = false;          ///< its session ended; what it had is being taken back
  std::uint32_t tasks = 0;
  std::int64_t load = 0;
  resources used;
  std::vector<std::string> apart;
  /// It says when it begins a task; only then is it known which of them wait.
  bool begins = false;
  resources spread = {};  ///< tasks by their groups (spreading.hpp)
  std::vector<std::string> users = {};  ///< The users of access control that `session` belongs to.
  bool is_unrestricted = false;         ///< The session has every grant.
  instant stalled_at = 0;  ///< When it last left a task unstarted (stalls.hpp); elapsed time.
  std::uint32_t working_slots = 0;  ///< The slots that it was using at `stalled_at`.
  worker_drain drain = {};
  bool operator==(const holding_record&) const = default;
};

/// ready/<class>: tasks of a job that ask for the same; <class> is the job, a hash of this, and the
/// `class_suffix` of `needs.kind`.
struct class_record {
  std::string job;
  demand needs;
  std::uint32_t weight = 1;
  std::string obstacle;  ///< why none of them could be placed when it was last tried
  bool is_overtaken = false;  ///< The last start went to a lower priority (start_order.hpp).
  bool has_placement = false;  ///< `needs` includes the placement of a run.
  bool operator==(const class_record&) const = default;
};

/// history/<job>: up to where the history has gaps, because runs were evicted.
struct eviction_record {
  instant fire_time = 0;  ///< The newest fire time whose run was evicted.
  instant keyed_end = 0;  ///< The latest end of an evicted run that had a key.
  instant at = 0;         ///< The last eviction, in elapsed time.
  /// Runs that were archived below level 7 hold their keys until then; elapsed time.
  instant keys_until = 0;
  /// For a backfill: all evicted fire times in (listed_after, listed_until], ascending.
  instant listed_after = 0, listed_until = 0;
  std::vector<instant> listed = {};
  std::uint32_t failures = 0;  ///< The failed runs that were evicted early.
  instant failures_at = 0;     ///< The last such eviction, in elapsed time.
  bool operator==(const eviction_record&) const = default;
};

/// once/<name>: the newest slot that somebody has, and who.
struct once_record {
  std::int64_t slot = 0;
  std::uint64_t session = 0;
  instant at = 0;
  bool operator==(const once_record&) const = default;
};

/// Of a pool that is only counted.
inline constexpr std::uint32_t no_limit = 0xffff'ffff;

/// pools/<pool>; pools/~all is about all tasks.
struct pool_record {
  std::uint32_t limit = 0;  ///< tasks that workers may have at a time, or `no_limit`
  std::uint32_t used = 0;
  bool paused = false;
  bool operator==(const pool_record&) const = default;
};

}  // namespace scheduler
