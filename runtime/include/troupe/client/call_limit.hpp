/// The conditions that end a blocking call before its answer.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <stop_token>

#include <troupe/client/request.hpp>

namespace troupe::client {

struct call_limit {
  std::stop_token stop = {};
  std::optional<std::chrono::steady_clock::time_point> deadline = {};
};

/// Returns false if the limit is reached before `is_done` holds.
template <class Predicate>
bool wait_within(const call_limit& limit, std::condition_variable_any& changed,
                 std::unique_lock<std::mutex>& lock, Predicate is_done) {
  if (limit.deadline) return changed.wait_until(lock, limit.stop, *limit.deadline, is_done);
  return changed.wait(lock, limit.stop, is_done);
}

/// Returns `fault::cancelled` after a stop, and otherwise `fault::no_answer`.
inline call_error limit_error(const call_limit& limit) {
  if (limit.stop.stop_requested()) return to_call_error(problem{.what = fault::cancelled});
  return to_call_error(
      problem{.what = fault::no_answer, .text = "the connected member is slow, or has no quorum"});
}

}  // namespace troupe::client
