#include "core/losses.hpp"

#include <algorithm>

namespace locks {

/// Each leader's zxids are above those of the one before, and one change may take several away.
const losses::loss& losses::add(troupe::session_id session, const std::string& path,
                                troupe::zxid token, troupe::zxid by,
                                const std::set<std::uint64_t>& leases) {
  newest_ = std::max(by.value, newest_ + 1);
  const loss_key key{session, newest_};
  for (const auto lease : leases)
    by_lease_.emplace(lease, key);
  return (all_[key] = {{path, token, newest_}, leases}).what;
}

std::vector<losses::loss> losses::after(troupe::session_id session, std::uint64_t at) const {
  std::vector<loss> next;
  for (auto one = all_.upper_bound({session, at});
       one != all_.end() && one->first.first == session && next.size() < most_told; ++one)
    next.push_back(one->second.what);
  return next;
}

void losses::forget_lease(std::uint64_t lease) {
  auto one = by_lease_.lower_bound({lease, {}});
  for (; one != by_lease_.end() && one->first == lease; one = by_lease_.erase(one)) {
    auto& leases = all_.at(one->second).leases;
    leases.erase(lease);
    if (leases.empty()) all_.erase(one->second);
  }
}

void losses::forget_session(troupe::session_id session) {
  auto one = all_.lower_bound({session, 0});
  for (; one != all_.end() && one->first.first == session; one = all_.erase(one))
    for (const auto lease : one->second.leases)
      by_lease_.erase({lease, one->first});
}

std::vector<troupe::session_id> losses::losers() const {
  std::vector<troupe::session_id> sessions;
  for (auto one = all_.begin(); one != all_.end();
       one = all_.upper_bound({sessions.back(), newest_}))
    sessions.push_back(one->first.first);
  return sessions;
}

void losses::listen(call_number call, troupe::session_id session) {
  listeners_.emplace(session, call);
  sessions_[call] = session;
}

std::vector<call_number> losses::take_listeners(troupe::session_id session) {
  std::vector<call_number> calls;
  auto one = listeners_.lower_bound({session, 0});
  while (one != listeners_.end() && one->first == session) {
    calls.push_back(one->second);
    sessions_.erase(one->second);
    one = listeners_.erase(one);
  }
  return calls;
}

void losses::drop(call_number call) {
  const auto found = sessions_.extract(call);
  if (!found.empty()) listeners_.erase({found.mapped(), call});
}

void losses::clear() {
  all_.clear();
  by_lease_.clear();
  newest_ = 0;
  listeners_.clear();
  sessions_.clear();
}

}  // namespace locks
