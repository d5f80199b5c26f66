/// Rate limiting for a log event that strangers can cause.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/log_budget.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::sdk {

/// Allows `burst` lines at once and one more every ten seconds. At the end of a flood, it logs the
/// number of suppressed lines.
class bounded_log {
public:
  bounded_log(ports& ports, std::string component, const char* event, std::int64_t burst)
      : ports_(ports), component_(std::move(component)), event_(event), budget_(burst, period) {}

  /// If a line may be written now: the number of lines suppressed since the previous one.
  std::optional<std::uint64_t> take() {
    const auto left_out = budget_.take(ports_.clock.now());
    if (left_out)
      summary_.reset();
    else if (!summary_)
      summary_ = ports_.timers.after(period, [this] { summarize(); });
    return left_out;
  }

private:
  static constexpr std::chrono::seconds period{10};

  void summarize() {
    if (const auto left_out = budget_.take_left_out(ports_.clock.now()))
      log::warning(event_, {{"component", component_},
                            {"left_out", *left_out},
                            {"reason", "repeats of this event were not logged"},
                            {"do", "see the earlier lines of this event"}});
    summary_.reset();
  }

  ports& ports_;
  const std::string component_;
  const char* const event_;
  log_budget budget_;
  timer summary_;
};

}  // namespace troupe::sdk
