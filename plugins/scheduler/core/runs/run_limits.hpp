/// The counts that limit a job's runs, beside the job's own `max_active` and `backlog`.
#pragma once

#include <cstddef>

#include "core/cron/firing.hpp"

namespace scheduler {

/// The threshold of the surplus (surplus.hpp). Below level 7, the limit of all finished runs.
inline constexpr std::size_t most_runs_kept = 4'000;

/// Below level 8, a job with so many active runs begins no more, because an older leader may list
/// them all in one decision. Below level 7, its finished runs count too.
inline constexpr std::size_t most_runs_of_job = 8'000;

/// A server always has the defaults. Tests scale them down, so that short histories cross them all.
struct run_limits {
  std::size_t listed = max_listed_runs;  ///< A larger `max_active` uses the index of active runs.
  std::size_t kept = most_runs_kept;
  std::size_t runs = most_runs_of_job;
  std::size_t backlog = max_backlog;
};

}  // namespace scheduler
