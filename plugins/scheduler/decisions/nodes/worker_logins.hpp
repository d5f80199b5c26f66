/// The identities with which workers have last called or written. A guard cannot write, so they
/// wait here until a decision stores their users in the worker's inbox.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <utility>

#include <troupe/base/acl.hpp>
#include <troupe/base/decision.hpp>
#include <troupe/base/ids.hpp>

namespace scheduler {

/// Used only by decisions and guards, which share one thread.
class worker_logins {
public:
  void note(troupe::tree_view& tree, troupe::session_id session, troupe::identities caller) {
    if (!by_session_.contains(session)) forget_some_ended(tree);
    if (!by_session_.insert_or_assign(session, std::move(caller)).second) return;
    order_.push_back(session);
    if (order_.size() <= max_sessions) return;
    by_session_.erase(order_.front());
    order_.pop_front();
  }

  /// Returns null for an unknown session.
  [[nodiscard]] troupe::identities find(troupe::session_id session) const {
    const auto found = by_session_.find(session);
    return found == by_session_.end() ? nullptr : found->second;
  }

private:
  static constexpr std::size_t max_sessions = 10'000;  ///< Twice the limit of workers.
  /// More than one, so that the table shrinks again after a burst of sessions.
  static constexpr std::size_t checks_per_new_session = 4;

  void forget_some_ended(troupe::tree_view& tree) {
    for (auto left = std::min(checks_per_new_session, order_.size()); left > 0; --left) {
      const auto session = order_.front();
      if (tree.is_open(session))
        order_.push_back(session);
      else
        by_session_.erase(session);
      order_.pop_front();
    }
  }

  std::map<troupe::session_id, troupe::identities> by_session_;
  std::deque<troupe::session_id> order_;  ///< The keys of `by_session_`, next to check first.
};

}  // namespace scheduler
