/// The identities with which workers have last called or written. A guard cannot write, so they
/// wait here until a decision stores their users in the worker's inbox.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <utility>

#include <troupe/base/acl.hpp>
#include <troupe/base/ids.hpp>

namespace scheduler {

/// Used only by decisions and guards, which share one thread.
class worker_logins {
public:
  void note(troupe::session_id session, troupe::identities caller) {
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

  std::map<troupe::session_id, troupe::identities> by_session_;
  std::deque<troupe::session_id> order_;  ///< The keys of `by_session_`, oldest first.
};

}  // namespace scheduler
