#include "actors/peer/history_guard.hpp"

#include <chrono>
#include <utility>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/replace_file.hpp>

namespace troupe::peer {

history_guard::history_guard(sdk::ports& ports, sdk::metrics& metrics)
    : ports_(ports), conflict_(metrics.gauge(
                         "troupe_peer_history_conflict",
                         "1 while the members' histories conflict or data is missing, otherwise 0. "
                         "/health shows the reason.")) {}

bool history_guard::has_alarm() const noexcept {
  return verdict_.action != history_action::proceed && verdict_.action != history_action::delay;
}

bool history_guard::review(server_id self, const history_info& own,
                           const std::vector<server_id>& observers) {
  if (verdict_.action == history_action::refuse) return false;
  // A server that an outdated list of members lacks has no vote here, but may have the only copy.
  auto non_voters = survey_.unlisted_with_data();
  non_voters.insert(non_voters.end(), observers.begin(), observers.end());
  auto next = judge_history(evidence::ensemble{self, own, survey_.findings(), non_voters});
  if (next == verdict_) return false;
  const bool had_alarm = has_alarm();
  verdict_ = std::move(next);
  conflict_.set(has_alarm() ? 1.0 : 0.0);
  if (had_alarm && !has_alarm() && logged_at_) sdk::log::info("history_conflict_ended");
  logged_at_.reset();
  log_alarm();
  if (verdict_.action == history_action::refuse) {
    if (const auto bad = sdk::replace_file(ports_.disk, superseded_file, verdict_.reason + "\n"))
      verdict_.reason += ". Disable this server's service so that it does not restart, because it "
                         "cannot save this conflict to disk: " +
                         bad->message;
  }
  return true;
}

void history_guard::log_alarm() {
  constexpr std::chrono::minutes repeat_interval{5};
  if (!has_alarm()) return;
  const auto now = ports_.clock.now();
  if ((logged_at_ && now - *logged_at_ < repeat_interval) || !lines_.take(now)) return;
  logged_at_ = now;
  sdk::log::error("history_conflict", {{"case", std::string{verdict_.rule}},
                                       {"blocked", !verdict_.allows()},
                                       {"reason", verdict_.reason}});
}

}  // namespace troupe::peer
