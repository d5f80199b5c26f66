/// The ensemble's time on this server. A wrong wall clock does not change it.
#pragma once

#include <mutex>
#include <optional>
#include <vector>

#include <troupe/base/clock_steps.hpp>
#include <troupe/base/time.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::sdk {

struct component_context;

/// All components of a server share one, on any thread. The leader's tree steers it, and the
/// broadcast carries it to the other members. Decisions use `tree_view::now` and `elapsed` instead.
class ensemble_clock {
public:
  /// Calendar time, for dates and schedules. It is the local wall clock until `is_set`.
  [[nodiscard]] wall_time now(const clock& local) const;
  /// Calendar time without its steps, for durations.
  [[nodiscard]] wall_time elapsed(const clock& local) const;
  /// Whether this server has led, or has received the time from a leader, since it started.
  [[nodiscard]] bool is_set() const;
  /// The steps that this server has applied.
  [[nodiscard]] clock_steps steps() const;
  /// How far the local wall clock is ahead of the ensemble's calendar time.
  [[nodiscard]] milliseconds skew(const clock& local) const;

private:
  mutable std::mutex mutex_;
};

/// The same as the functions of `deployment.time`. Without one, they read the local wall clock.
[[nodiscard]] wall_time calendar_now(const component_context& context);
[[nodiscard]] wall_time elapsed_now(const component_context& context);

}  // namespace troupe::sdk
