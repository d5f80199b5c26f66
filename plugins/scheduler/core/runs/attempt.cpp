#include "core/runs/attempt.hpp"

#include <algorithm>
#include <array>

#include <troupe/base/prng.hpp>
#include <troupe/base/text.hpp>

namespace scheduler {

namespace {

/// Keeps the earlier one.
void consider(std::optional<alarm>& first, instant from, duration after, reason why) noexcept {
  if (from == 0 || after == 0) return;
  if (!first || from + after < first->at) first = alarm{from + after, why};
}

}  // namespace

bool is_live(const task_record& task, const claim& by) noexcept {
  return is_held(task.state) && task.fence == by.fence && task.attempt == by.attempt &&
         !task.attempts.empty() && task.attempts.back().worker == by.worker;
}

std::optional<alarm> next_alarm(const task_record& task, const timeouts& limits,
 bool is_run_postponed) noexcept {
  using s = task_state;
  std::optional<alarm> first;
  const auto started = task.attempts.empty() ? 0 : task.attempts.back().started;
  switch (task.state) {
  case s::scheduled:
    first = alarm{task.until, reason::time_reached};
    break;
  case s::retry_wait:
    if (!is_run_postponed) first = alarm{task.until, reason::backoff_over};
    break;
  case s::lost:
    first = alarm{task.until, reason::grace_over};
    break;
  case s::cancelling:
    return alarm{task.until, reason::cancel_forced};
  case s::ready:
  case s::assigned:
    consider(first, task.ready, limits.schedule_to_start, reason::schedule_to_start_timeout);
    break;
  case s::running:
    consider(first, started, limits.start_to_close, reason::start_to_close_timeout);
    consider(first, task.heartbeat, limits.heartbeat, reason::heartbeat_timeout);
    break;
  default:
    return std::nullopt;
  }
  consider(first, task.first_ready, limits.schedule_to_close, reason::schedule_to_close_timeout);
  return first;
}

std::optional<instant> late_at(const task_record& task, duration promise) noexcept {
  if (promise == 0 || task.overdue || task.first_ready == 0 || is_over(task.state)) {
    return std::nullopt;
  }
  return task.first_ready + promise;
}

duration backoff(const retry_rules& rules, std::uint32_t attempt) noexcept {
  auto wait = rules.backoff;
  for (std::uint32_t i = 1; i < attempt && wait < rules.longest_backoff && wait > 0; ++i)
    wait = wait / 100 * rules.growth_percent + wait % 100 * rules.growth_percent / 100;
  return std::min(wait, rules.longest_backoff);
}

verdict after_failure(const task_record& task, const retry_rules& rules, const timeouts& limits,
                      reason ended, std::string_view error_class, instant now,
                      std::uint64_t random) noexcept {
  if (ended == reason::non_retryable || ended == reason::fan_out_exceeded) return {false, ended, 0};
  // Only attempts that count make it longer.
  auto most = backoff(rules, task.attempt - task.forgiven);
  for (const auto& rule : rules.errors) {
    if (rule.error_class != error_class) continue;
    if (!rule.retry) return {false, reason::non_retryable, 0};
    if (rule.backoff > 0) most = std::min(rule.backoff, max_duration);
    break;
  }
  if (task.attempt >= rules.most_attempts + task.forgiven) {
    return {false, reason::attempts_exhausted, 0};
  }
  const auto wait =
      static_cast<duration>(troupe::prng{random}.below(static_cast<std::uint64_t>(most) + 1));
  if (limits.schedule_to_close > 0 && now + wait >= task.first_ready + limits.schedule_to_close) {
    return {false, reason::schedule_to_close_timeout, 0};
  }
  return {true, reason::will_retry, wait};
}

duration pause_after_return(const task_record& task, const retry_rules& rules) noexcept {
  std::uint32_t returned = 0;
  for (auto one = task.attempts.rbegin(); one != task.attempts.rend(); ++one) {
    if (one->number == task.attempt) continue;  // the present one
    if (one->why != reason::withdrawn) break;
    ++returned;
  }
  return returned == 0 ? 0 : backoff(rules, returned);
}

bool may_outlive(const attempt_record& attempt) noexcept {
  using enum reason;
  constexpr std::array reported{completed, attempt_failed, non_retryable, fan_out_exceeded,
                                cancel_acknowledged};
  return attempt.started != 0 && attempt.ended != 0 &&
         std::ranges::count(reported, attempt.why) == 0;
}

std::string last_loss_error(const task_record& task) {
  const bool is_silent = task.why == reason::heartbeat_timeout;
  return troupe::formatted("lost the worker {}; the task may block or kill the worker's process: "
                           "do such work in a child process, or raise {}",
                           task.attempts.back().worker,
                           is_silent ? "heartbeat_timeout" : "worker_grace");
}

}  // namespace scheduler
