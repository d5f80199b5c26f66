/// The sessions whose clients use this server, and how long each can wait for a silent leader.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::zk_learner {

/// ZooKeeper expires sessions while this server is cut off. A client pings after a third of its
/// timeout, and needs another third to reach a member, so it can wait for one third.
class client_sessions {
public:
  void heard(session_id session, milliseconds timeout, monotonic_time now) {
    sessions_[session] = {timeout, now};
    widen_waits(timeout);
  }

  void forget(session_id session) { sessions_.erase(session); }
  /// Forgets the clients that were silent for their timeout. Only this narrows the waits.
  void forget_absent(monotonic_time now) {
    std::erase_if(sessions_, [&](const auto& known) {
      return now > known.second.heard_at + known.second.timeout;
    });
    min_wait_.reset();
    max_wait_.reset();
    for (const auto& known : sessions_)
      widen_waits(known.second.timeout);
  }

  /// Moves the sessions that cannot wait for `silence` to `into`.
  void take_overdue(nanoseconds silence, std::vector<session_id>& into) {
    std::erase_if(sessions_, [&](const auto& known) {
      const bool is_overdue = known.second.timeout / 3 < silence;
      if (is_overdue) into.push_back(known.first);
      return is_overdue;
    });
  }

  /// Of the clients with the shortest and the longest timeout. Empty without clients.
  [[nodiscard]] std::optional<milliseconds> min_wait() const noexcept { return min_wait_; }
  [[nodiscard]] std::optional<milliseconds> max_wait() const noexcept { return max_wait_; }

private:
  struct entry {
    milliseconds timeout{0};
    monotonic_time heard_at = {};
  };

  void widen_waits(milliseconds timeout) {
    min_wait_ = std::min(min_wait_.value_or(timeout), timeout / 3);
    max_wait_ = std::max(max_wait_.value_or(milliseconds{0}), timeout / 3);
  }

  std::map<session_id, entry> sessions_;
  std::optional<milliseconds> min_wait_, max_wait_;
};

}  // namespace troupe::zk_learner
