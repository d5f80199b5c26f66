/// Tasks that want a worker, workers that have room, and who fits whom.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/assignment/job_filter.hpp"
#include "core/runs/job.hpp"

namespace scheduler {

/// How much a task matters, in hundredths; always above zero.
using importance = std::int64_t;

/// How priorities grow with waiting, so that nobody starves.
struct ageing {
  importance gain = 100;     ///< per `period`; 100 is one step of priority
  duration period = 60'000;  ///< 0: no ageing
};

/// The importance of a task that became ready `waited` ago.
importance importance_of(std::int32_t priority, duration waited, const ageing& rules) noexcept;
/// The largest there is.
inline constexpr importance most_importance = 100'000;

/// A task that is to be placed.
struct open_task {
  importance matters = 100;
  std::uint32_t weight = 1;
  const demand* needs = nullptr;  ///< outlives the placement
  std::string_view job = {};      ///< The name outlives the placement too.
};

/// A worker as it is before anything is placed on it.
struct open_worker {
  std::string id;
  std::uint32_t slots = 0;  ///< free ones
  std::int64_t load = 0;    ///< weights of what it has, and what it reports beside that
  resources capacity;
  resources used;
  std::set<std::string> labels;
  std::set<std::string> apart;  ///< the words of the tasks that it has
  std::uint32_t surplus = 0;    ///< tasks that it has above its slots, because it has fewer now
  resources spread;             ///< tasks that it has by their groups (spreading.hpp)
  std::shared_ptr<const job_filter> jobs = {};  ///< Null if the worker takes all jobs.
  worker_kind kind = worker_kind::any;
  /// Grows when the worker gets or ends a task. Among equally loaded workers, the lowest is next.
  std::uint64_t turn = 0;
};

/// Why a task cannot be on a worker.
enum class obstacle : std::uint8_t {
  none,
  no_worker,
  job,
  label,
  needs_shell,
  needs_handler,
  feature,
  slots,
  resource,
  apart,
  pool
};
std::string_view to_string(obstacle what) noexcept;

constexpr bool is_closer(obstacle left, obstacle right) noexcept {
  return right != obstacle::none && (left == obstacle::none || left > right);
}
/// Whether the obstacle stays even if the worker finishes all its tasks.
constexpr bool is_mismatch(obstacle reason) noexcept { return is_closer(obstacle::slots, reason); }
/// The obstacle of a task that needs this kind, on a worker of the other kind.
constexpr obstacle kind_obstacle(worker_kind needed) noexcept {
  return needed == worker_kind::shell ? obstacle::needs_shell : obstacle::needs_handler;
}
/// Describes the worker that a class of the ready index lacks, given its path and its stored
/// obstacle. Returns "" unless that obstacle is a mismatch.
std::string missing_worker(std::string_view ready_class, const std::string& stored_obstacle);
/// Whether a class's stored obstacle says that its job has workers, but none for this demand.
bool is_unmet_demand(std::string_view stored_obstacle);

/// Returns a task's demand in a run with this placement.
/// @param is_patient whether the run's patience still lasts
demand placed_demand(demand needs, const run_placement& placement, bool is_patient);
/// Returns what the demand's `costs` say about the worker; 0 if it has none.
std::int64_t cost_on(const demand& needs, const open_worker& worker) noexcept;

/// What stands in the way of this task on this worker.
obstacle obstacle_to(const open_task& task, const open_worker& worker) noexcept;
/// The worker with the task on it.
void put(const open_task& task, open_worker& worker);
/// Takes back `put`. `worker` has the task.
void take(const open_task& task, open_worker& worker);
/// Returns the worker with a free slot, and without the demands of its tasks.
open_worker as_if_idle(open_worker worker);
/// The largest share of any resource that is used, in thousandths.
std::int64_t dominant_share(const open_worker& worker) noexcept;

}  // namespace scheduler
