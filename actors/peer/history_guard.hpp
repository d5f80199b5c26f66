/// Keeps the verdict about this member's history up to date, and reports it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/history_verdict.hpp>
#include <troupe/sdk/log_budget.hpp>
#include <troupe/sdk/metrics.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/peer/core/member_survey.hpp"

namespace troupe::peer {

/// Owns the survey and the verdict that follows from it. `peer_actor` runs the probes, and makes
/// links only while the verdict allows them.
class history_guard {
public:
  history_guard(sdk::ports& ports, sdk::metrics& metrics);

  [[nodiscard]] member_survey& survey() noexcept { return survey_; }
  [[nodiscard]] const history_verdict& verdict() const noexcept { return verdict_; }
  /// Whether an operator must act.
  [[nodiscard]] bool has_alarm() const noexcept;

  /// Judges the survey again, and returns whether the verdict has changed. A refusal is final, and
  /// is stored in the data directory for the next start.
  bool review(server_id self, const history_info& own, const std::vector<server_id>& observers);
  /// Logs an alarm that the log's budget has held back, and repeats a lasting one.
  void log_alarm();

private:
  sdk::ports& ports_;
  member_survey survey_;
  history_verdict verdict_;
  const sdk::gauge conflict_;
  sdk::log_budget lines_{5, std::chrono::seconds{10}};
  std::optional<monotonic_time> logged_at_;  ///< Nothing until the current alarm is in the log.
};

}  // namespace troupe::peer
