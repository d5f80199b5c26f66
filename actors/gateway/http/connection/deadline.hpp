/// A timeout that is cheap to move.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include <troupe/sdk/ports.hpp>

namespace troupe::http {

/// A connection moves its deadline several times for each request. Only a move before the running
/// timer starts a new one; a timer that fires early starts the next.
class deadline {
public:
  deadline(const sdk::clock& clock, sdk::timers& timers, std::function<void()> on_expiry)
      : clock_(clock), timers_(timers), on_expiry_(std::move(on_expiry)) {}
  deadline(const deadline&) = delete;
  deadline& operator=(const deadline&) = delete;

  /// Replaces the earlier deadline.
  void set(nanoseconds delay);
  [[nodiscard]] bool is_set() const noexcept { return due_.has_value(); }
  void clear() noexcept { due_.reset(); }

private:
  void start_timer(nanoseconds delay);
  void on_timer();

  const sdk::clock& clock_;
  sdk::timers& timers_;
  const std::function<void()> on_expiry_;
  std::optional<monotonic_time> due_;
  sdk::timer timer_;          ///< Set if `due_` is.
  monotonic_time timer_due_;  ///< Not after `due_`.
};

}  // namespace troupe::http
