/// Wakes a thread without a lock.
#pragma once

#include <semaphore.h>

#include <cerrno>
#include <chrono>
#include <ctime>

#include <troupe/base/time.hpp>

namespace troupe::sdk::faults {

/// A semaphore, which a signal handler may use.
class wakeup {
public:
  wakeup() noexcept { ::sem_init(&semaphore_, 0, 0); }
  ~wakeup() { ::sem_destroy(&semaphore_); }
  wakeup(const wakeup&) = delete;
  wakeup& operator=(const wakeup&) = delete;

  void notify() noexcept { ::sem_post(&semaphore_); }
  void wait() noexcept {
    while (::sem_wait(&semaphore_) != 0 && errno == EINTR) {
    }
  }
  void wait_for(nanoseconds limit) noexcept {
    const nanoseconds end = std::chrono::steady_clock::now().time_since_epoch() + limit;
    const timespec until{end.count() / std::nano::den, end.count() % std::nano::den};
    while (::sem_clockwait(&semaphore_, CLOCK_MONOTONIC, &until) != 0 && errno == EINTR) {
    }
  }

private:
  sem_t semaphore_{};
};

}  // namespace troupe::sdk::faults
