/// The server ids that two running processes use.
#pragma once

#include <map>
#include <string>
#include <utility>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::peer {

/// A later process with a member's id locks out the earlier one. The evidence is that the earlier
/// process keeps trying: one refusal may be the delayed handshake of a process that has restarted.
class duplicate_ids {
public:
  /// Refusals count once they span `min_span`, and until none has come for `max_pause`.
  duplicate_ids(nanoseconds min_span, nanoseconds max_pause)
      : min_span_(min_span), max_pause_(max_pause) {}

  /// A new process of `server` has made its first link, from `host`.
  void replaced(server_id server, std::string host) {
    refusals_.erase(server);
    hosts_[server] = std::move(host);
  }
  /// An earlier process of `server`, which may be this one, was refused.
  void refused(server_id server, monotonic_time now) {
    auto& span = refusals_.try_emplace(server, period{now, now}).first->second;
    if (now - span.last > max_pause_) span.first = now;
    span.last = now;
  }
  /// Returns each id with the host of its latest process, or with an empty text.
  [[nodiscard]] std::map<server_id, std::string> current(monotonic_time now) const {
    std::map<server_id, std::string> all;
    for (const auto& [server, span] : refusals_) {
      if (span.last - span.first >= min_span_ && now - span.last <= max_pause_)
        all[server] = hosts_.contains(server) ? hosts_.at(server) : "";
    }
    return all;
  }

private:
  struct period {
    monotonic_time first, last;
  };

  nanoseconds min_span_, max_pause_;
  std::map<server_id, period> refusals_;
  std::map<server_id, std::string> hosts_;
};

}  // namespace troupe::peer
