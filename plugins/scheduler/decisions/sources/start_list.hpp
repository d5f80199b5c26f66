/// Starts a list of runs of one job, as far as one decision can.
#pragma once

#include <atomic>
#include <cstddef>
#include <span>
#include <vector>

#include "decisions/sources/jobs.hpp"

namespace scheduler {

inline constexpr std::size_t max_runs_per_start = 1'000;
/// This limit covers the keys, tenants and parameters of one list.
inline constexpr std::size_t max_bytes_per_start = 1 << 20;

/// A refusal rolls back the whole decision, so no run is ever half made. The caller then repeats
/// the decision with fewer runs, until the refusal is that of the first run.
class list_attempt {
public:
  explicit list_attempt(std::size_t max_runs = max_runs_per_start) : max_runs_(max_runs) {}

  [[nodiscard]] std::size_t max_runs() const noexcept { return max_runs_; }
  /// The `max_runs` of the next attempt, which is smaller. At 0, the refusal is the call's answer.
  [[nodiscard]] std::size_t max_runs_after_refusal() const noexcept { return next_max_runs_; }

  void begin_run(std::size_t position) noexcept { next_max_runs_ = position; }
  /// A later refusal, such as that of a quota, does not say how many runs would have fitted.
  void end_list(std::size_t accepted) noexcept { next_max_runs_ = accepted / 2; }

private:
  const std::size_t max_runs_;
  std::atomic<std::size_t> next_max_runs_ = 0;  ///< Written on the tree's thread.
};

/// Passes the requests to `request_run` in order, and returns a reply for each accepted one. It
/// accepts at least the first. Runs that exist already cost no budget, so a repeated call accepts
/// at least as many as the first one did.
std::vector<run_reply> request_runs(book& with, std::span<const run_request> requests,
                                    list_attempt& attempt);

/// The counterpart of `recall_start`: returns the replies for the requests up to the first one
/// whose key is free. Changes nothing.
std::vector<run_reply> recall_starts(book& with, std::span<const run_request> requests);

}  // namespace scheduler
