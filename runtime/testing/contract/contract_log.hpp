/// The evidence that the contract takes from the log of its simulated servers.
#pragma once

#include <chrono>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/base/observe/log_route.hpp"

namespace troupe::testing {

/// Keeps the events of the recipe at one mount, and drops all others. Single-threaded, like the
/// simulation.
class contract_log final : public observe::log_target {
public:
  explicit contract_log(std::string mount) : mount_(std::move(mount)) {}

  bool write(sdk::log::level at, std::string_view name, std::span<const sdk::log::field> fields,
             const std::string& line) override;
  void flush(std::chrono::milliseconds /*timeout*/) override {}

  /// The mounts to which the recipe has sent a message without a sender.
  [[nodiscard]] const std::set<std::string>& anonymous_receivers() const noexcept {
    return anonymous_receivers_;
  }
  /// The reason for the latest failure of one of the recipe's timers.
  [[nodiscard]] const std::string& timer_failure() const noexcept { return timer_failure_; }

private:
  const std::string mount_;
  std::set<std::string> anonymous_receivers_;
  std::string timer_failure_;
};

}  // namespace troupe::testing
