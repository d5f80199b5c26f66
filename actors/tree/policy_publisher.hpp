/// Tells the gateways and the log about the access policy.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include <troupe/sdk/ensemble_clock.hpp>
#include <troupe/sdk/log_budget.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/tree/core/policy/authorizer.hpp"

namespace troupe::tree {

/// Each server lets tokens expire by the calendar time, so an expiry needs neither a leader nor a
/// transaction, and reaches the gateways as any other change of the policy does.
class policy_publisher {
public:
  /// `wake` must lead to a call of `expire_tokens`, and then of `take_change`.
  policy_publisher(authorizer& access, sdk::ports& ports, const sdk::ensemble_clock& time,
                   std::function<void()> wake)
      : access_(access), clock_(ports.clock), time_(time), timers_(ports.timers),
        wake_(std::move(wake)) {}

  /// Returns the policy if it has changed since the last call, and otherwise null.
  [[nodiscard]] std::shared_ptr<const access_policy> take_change() {
    return &access_.policy() == published_.get() ? nullptr : publish();
  }
  /// The last result of `take_change` that was not null.
  [[nodiscard]] const std::shared_ptr<const access_policy>& published() const noexcept {
    return published_;
  }
  void expire_tokens();
  /// Returns true if the time has gone back, so that tokens may be valid again.
  [[nodiscard]] bool revive_tokens();
  /// Logs the requests that the mode `audit_only` has let pass.
  void log_missing_grants() {
    if (access_.mode() == access_mode::audit_only) log_findings();
  }
  void stop() { timer_.reset(); }

private:
  [[nodiscard]] std::shared_ptr<const access_policy> publish();
  void schedule_expiry();
  void log_findings();

  authorizer& access_;
  sdk::clock& clock_;
  const sdk::ensemble_clock& time_;
  sdk::timers& timers_;
  const std::function<void()> wake_;
  std::shared_ptr<const access_policy> published_;
  std::optional<wall_time> next_expiry_;  ///< That of `published_`.
  wall_time published_at_;
  sdk::timer timer_;
  sdk::log_budget findings_budget_{200, std::chrono::milliseconds{50}};
};

}  // namespace troupe::tree
