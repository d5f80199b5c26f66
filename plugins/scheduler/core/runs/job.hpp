/// What a job is: its tasks, when it runs, and what happens when something goes wrong.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/assignment/worker_kind.hpp"
#include "core/cron/firing.hpp"
#include "core/runs/dependency.hpp"

namespace scheduler {

/// Amounts by resource, for example {"cpu_m", 500}.
using resources = std::map<std::string, std::int64_t>;

/// What a task needs from its worker.
struct demand {
  resources needs;
  std::vector<std::string> labels;  ///< the worker has all of them
  std::string apart;  ///< never two tasks with the same such word on one worker; empty: no matter
  std::string pool;   ///< of which only so many tasks are given out; empty: none
  /// What it costs to do it on a worker with this label, or of this name: the least of those that
  /// it has, and `most_cost` on all others. Empty: it costs the same everywhere, and only load
  /// matters.
  resources costs;
  /// "zone": tasks of the job that say so are spread evenly over the workers with the labels
  /// zone-a, zone-b, ..., as far as they fit there. Empty: no matter.
  std::string spread = {};
  worker_kind kind = worker_kind::any;  ///< Not encoded; see `demand_with_features`.
  bool is_patient = false;  ///< Only a worker with the lowest of the `costs` fits.
  bool operator==(const demand&) const = default;
};

/// A start's changes to the demands of its run's tasks.
struct run_placement {
  std::vector<std::string> labels = {};  ///< Added to the tasks' labels. Sorted, and distinct.
  resources costs = {};                  ///< Unless empty, they replace the tasks' costs.
  duration patience = 0;  ///< For so long after the run is due, its tasks are patient.

  [[nodiscard]] bool empty() const noexcept {
    return labels.empty() && costs.empty() && patience == 0;
  }
  bool operator==(const run_placement&) const = default;
};
/// Different placements among the runs of one backlog.
inline constexpr std::size_t max_placements = 32;

/// Another rule for failures of one class.
struct error_rule {
  std::string error_class;
  bool retry = true;
  duration backoff = 0;  ///< instead of the usual; 0: the usual
  bool operator==(const error_rule&) const = default;
};

struct retry_rules {
  std::uint32_t most_attempts = 3;
  duration backoff = 1'000;  ///< before the second attempt
  duration longest_backoff = 60'000;
  std::uint32_t growth_percent = 200;
  std::uint32_t most_losses = 8;  ///< so many workers may die of it
  std::vector<error_rule> errors;
  bool operator==(const retry_rules&) const = default;
};

/// 0: none.
struct timeouts {
  duration schedule_to_start = 0;  ///< from READY to RUNNING, of each attempt
  duration start_to_close = 0;     ///< of an attempt
  duration schedule_to_close = 0;  ///< from the first READY to the end, with all attempts
  duration heartbeat = 0;          ///< between two signs of life
  bool operator==(const timeouts&) const = default;
};

/// Environment variables by name.
using variables = std::map<std::string, std::string>;

/// Where a failed run is announced. At most one field is set.
struct failure_action {
  std::string webhook;
  std::string queue;
  std::string topic;
  std::string job;
  std::string receiver = {};
  bool operator==(const failure_action&) const = default;
};

struct task_definition {
  std::string name;
  std::string payload;  ///< what the worker is told; nobody else looks into it
  std::vector<std::string> upstream;
  dependency_rule rule = dependency_rule::all_success;
  std::int32_t priority = 0;  ///< higher first
  std::uint32_t weight = 1;   ///< how much load it is
  duration delay = 0;         ///< from the end of what is upstream
  /// One task for each item of the result of this one upstream; empty: no.
  std::string each_of;
  std::uint32_t most_items = 100;
  /// So many tasks, with the items 0, 1, ...; 0: one.
  std::uint32_t shards = 0;
  /// A task upstream: the worker that did it is preferred, because it has the data; empty: none.
  std::string near;
  demand needs;
  retry_rules retry;
  timeouts limits;
  duration promise = 0;      ///< it should be over so long after it was READY; 0: no matter when
  std::string command = {};  ///< The shell command for `troupe worker --shell`; may be empty.
  bool discards_result = false;  ///< The job file says `result: none`.
  variables env = {};            ///< These override the job's.
  std::vector<std::string> secrets = {};  ///< Only names; the worker has the values.
  bool wait_for_children = false;         ///< Retired. It is stored for a leader of 0.8.0.
  bool cron_environment = false;   ///< The command gets cron's directory and variables.
  bool strict_secrets = false;     ///< Retired, like `wait_for_children`.
  bool operator==(const task_definition&) const = default;
};

struct job_definition {
  std::string name;
  std::vector<task_definition> tasks;
  std::string schedule;  ///< as for `parse_schedule`; empty: only when somebody starts it
  std::string zone;      ///< of the zoneinfo database; empty: UTC
  bool repeat_dst = false;
  duration spread = 0;  ///< runs begin up to so much later, each job by its own jitter
  misfire_rules misfire;
  overlap_rules overlap;
  duration grace = 10'000;         ///< for a lost worker to come back
  duration cancel_grace = 30'000;  ///< for a worker to give up a task that is cancelled
  std::uint32_t days_kept = 30;    ///< of history
  /// Jobs whose runs this one follows, with runs of the same names: when `follow_rule` allows it.
  std::vector<std::string> follows;
  dependency_rule follow_rule = dependency_rule::all_success;
  duration promise = 0;  ///< a run should be over so long after it was due; 0: no matter when
  std::string parameters = {};  ///< For runs that bring none.
  variables env = {};
  std::vector<std::string> secrets = {};
  std::vector<std::string> skip_dates = {};  ///< YYYY-MM-DD or MM-DD, in `zone`.
  failure_action on_failure = {};
  std::string job_set = {};  ///< The set of files that `troupe tasks apply` took the job from.
  bool unique_keys = false;  ///< A run occupies its key as long as the history has it. Level 5.
  bool strict_secrets = false;  ///< Retired, like that of a task.
  bool operator==(const job_definition&) const = default;
};

/// Lowest and highest priority.
inline constexpr std::int32_t least_priority = 0, most_priority = 9;
inline constexpr std::size_t most_tasks = 1000;   ///< of a job
inline constexpr std::size_t most_followed = 16;  ///< jobs that one follows
inline constexpr std::int64_t most_cost = 10'000;
inline constexpr std::uint32_t most_days_kept = 3660;
inline constexpr std::size_t most_payload = 64 * 1024;  ///< bytes

/// Tasks of a run when it begins: also the shards.
std::size_t tasks_at_first(const job_definition& job) noexcept;

/// Whether something may be the name of a job, task, pool, label or worker: 1 to 64 of
/// a-z A-Z 0-9 _ and -.
bool is_name(std::string_view text) noexcept;

/// Everything that can be wrong with a definition but its schedule: names, bounds, dependencies
/// and cycles. The message says which task.
troupe::result<bool> check_job(const job_definition& job);

/// The same, and what could never succeed. Only for definitions that are new: earlier versions let
/// that pass, and what they stored is still read.
troupe::result<bool> check_new_job(const job_definition& job);

/// Returns what is wrong with a placement for a run of the job, as the rest of a sentence that
/// begins with "the run". Returns an empty text if it is valid.
std::string problem_of_placement(const run_placement& placement, const job_definition& job);

/// The priority of a run whose tasks keep those of their definitions.
inline constexpr std::int32_t no_priority = -1;

}  // namespace scheduler
