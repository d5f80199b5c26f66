/// The ensemble's time on this server. A wrong wall clock does not change it.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <memory>
#include <mutex>
#include <optional>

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
  /// The sum of those steps.
  [[nodiscard]] milliseconds offset() const;
  /// How far the local wall clock is ahead of the ensemble's calendar time.
  [[nodiscard]] milliseconds skew(const clock& local) const;

  // ---------------------------------------------------------------- for the server

  /// From now on, elapsed time advances from this value with the local `uptime`.
  void set(const clock& local, wall_time elapsed);
  /// Corrects elapsed time. For a negative amount it stands still, instead of going back.
  void slew(milliseconds by);
  void set_steps(clock_steps applied);
  /// The skew that a quorum of the voters has. Without one, the leader's own skew counts.
  void set_quorum_skew(milliseconds skew);
  [[nodiscard]] std::optional<milliseconds> quorum_skew() const;
  /// Whether the leader's time may have arrived late. The wall clock then seems to be ahead.
  void set_may_lag(bool value);
  [[nodiscard]] bool may_lag() const;

private:
  static constexpr milliseconds rounding{1};
  [[nodiscard]] wall_time read(const clock& local) const;

  mutable std::mutex mutex_;
  std::optional<wall_time> origin_;  ///< The elapsed time at an `uptime` of zero.
  mutable wall_time latest_;         ///< The latest result of `read` since `set`.
  clock_steps steps_;
  std::optional<milliseconds> quorum_skew_;
  bool may_lag_ = false;
};

/// The same as the functions of `deployment.time`. Without one, they read the local wall clock.
[[nodiscard]] wall_time calendar_now(const component_context& context);
[[nodiscard]] wall_time elapsed_now(const component_context& context);
/// Returns `deployment.time`, or a new clock for a component that a test has made by hand.
[[nodiscard]] std::shared_ptr<ensemble_clock> ensemble_clock_of(const component_context& context);

}  // namespace troupe::sdk
