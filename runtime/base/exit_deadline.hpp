/// Ends a failing process whose last report is stuck.
#pragma once

#include <unistd.h>

#include <atomic>
#include <csignal>
#include <ctime>

namespace troupe {

/// Kills the process five seconds after `set`, unless `cancel` comes first. Cancel it before the
/// process dumps its core. A signal handler may call both functions.
class exit_deadline {
public:
  void set() noexcept {
    constexpr unsigned delay_s = 5;
    sigevent expiry{};
    expiry.sigev_notify = SIGEV_SIGNAL;
    expiry.sigev_signo = SIGKILL;
    const itimerspec delay{{}, {delay_s, 0}};
    has_timer_ = ::timer_create(CLOCK_MONOTONIC, &expiry, &timer_) == 0 &&
                 ::timer_settime(timer_, 0, &delay, nullptr) == 0;
    if (!has_timer_) ::alarm(delay_s);
  }
  void cancel() noexcept {
    if (has_timer_.exchange(false)) ::timer_delete(timer_);
  }

private:
  std::atomic<bool> has_timer_{false};
  timer_t timer_{};
};

}  // namespace troupe
