/// The rules for attempts: who may speak for a task, when it is too late, and what comes next.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/znodes/records.hpp"

namespace scheduler {

/// What a worker shows to prove that a task is still its own.
struct claim {
  std::string_view worker;
  std::uint32_t attempt = 0;
  std::uint64_t fence = 0;
};

/// Whether the claim is the live one. At any time there is at most one, because every assignment
/// has a fence of its own.
bool is_live(const task_record& task, const claim& by) noexcept;

/// When something happens to a task by itself, and what. Nothing if it waits for somebody.
struct alarm {
  instant at = 0;
  reason why = reason::created;
};
/// The first of: its time has come (SCHEDULED, RETRY_WAIT), grace is over (LOST, CANCELLING), or
/// one of the four timeouts. In a postponed run, the backlog ends RETRY_WAIT instead.
std::optional<alarm> next_alarm(const task_record& task, const timeouts& limits,
                                bool is_run_postponed = false) noexcept;

/// When a task is later than promised; nothing if it is over, was never READY, or was told of.
std::optional<instant> late_at(const task_record& task, duration promise) noexcept;

/// What becomes of a task after a failed attempt.
struct verdict {
  bool again = false;
  reason why = reason::attempts_exhausted;
  duration wait = 0;  ///< before the next attempt
};
/// `random` is any number: it chooses the wait, evenly from [0, back-off] ("full jitter"), where
/// the back-off grows with every attempt up to its longest. `ended` is how the attempt ended.
verdict after_failure(const task_record& task, const retry_rules& rules, const timeouts& limits,
                      reason ended, std::string_view error_class, instant now,
                      std::uint64_t random) noexcept;

/// How long a task waits that its worker gives back without having begun it: not at all, unless the
/// attempts before that ended in the same way.
duration pause_after_return(const task_record& task, const retry_rules& rules) noexcept;

/// min(longest, backoff · growth^(attempt - 1)).
duration backoff(const retry_rules& rules, std::uint32_t attempt) noexcept;

/// Whether the attempt has ended without a report of its outcome, so its handler may still run.
bool may_outlive(const attempt_record& attempt) noexcept;

/// The error of a LOST task whose loss exceeds `max_losses`. It fits the 200 bytes of the history.
std::string last_loss_error(const task_record& task);

/// Whether the task's attempt has timed out, and its worker has yet to confirm the stop.
inline bool is_timing_out(const task_record& task) noexcept {
  return task.state == task_state::cancelling && is_timeout(task.why);
}

}  // namespace scheduler
