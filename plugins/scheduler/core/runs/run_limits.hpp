/// The counts that limit a job's runs, beside the job's own `max_active` and `backlog`.
#pragma once

#include <cstddef>

#include "core/cron/firing.hpp"

namespace scheduler {

/// The threshold of the surplus (surplus.hpp).
inline constexpr std::size_t most_runs_kept = 4'000;

/// Compaction visits all runs of a job with up to so many, and so many a minute of a larger job.
inline constexpr std::size_t full_walk_runs = 8'000;

/// Tasks that one result may become: one decision makes them.
inline constexpr std::size_t most_made = 2'000;
/// Bytes of their items together.
inline constexpr std::size_t most_bytes_made = 3 << 20;
/// Tasks of a run with all items: one decision lists them when it becomes history.
inline constexpr std::size_t most_tasks_of_run = 10'000;

/// A server always has the defaults. Tests scale them down, so that short histories cross them all.
struct run_limits {
  std::size_t listed = max_listed_runs;  ///< A larger `max_active` uses the index of active runs.
  std::size_t kept = most_runs_kept;
  std::size_t walked = full_walk_runs;
  std::size_t backlog = max_backlog;
};

}  // namespace scheduler
