#include "actors/session/core/deadlines.hpp"

#include <algorithm>
#include <tuple>

#include <troupe/base/check.hpp>

namespace troupe::session {

monotonic_time deadlines::round_up(monotonic_time t) const noexcept {
  const auto ticks = (t.since_start + tick_ - nanoseconds{1}) / tick_;
  return {ticks * tick_};
}

void deadlines::look_at(session_id session, session_record& record, monotonic_time t) {
  const auto tick = round_up(t);
  if (tick == record.next_look) return;
  strike_out(session, record);
  record.next_look = tick;
  calendar_[tick].insert(session);
}

void deadlines::strike_out(session_id session, const session_record& record) {
  const auto there = calendar_.find(record.next_look);
  if (there == calendar_.end()) return;
  there->second.erase(session);
  if (there->second.empty()) calendar_.erase(there);
}

void deadlines::opened(session_id session, milliseconds timeout, monotonic_time now,
                       server_id server) {
  auto& record = sessions_[session];
  strike_out(session, record);
  const auto owner = server == server_id{} ? record.owner : session_owner{server, 0};
  record = {timeout, now, round_up(now + timeout), {}, owner, false, false, 0};
  calendar_[record.next_look].insert(session);
}

void deadlines::retimed(session_id session, milliseconds timeout) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  auto& record = found->second;
  record.timeout = timeout;
  // A shorter one may be over before the session would be looked at.
  if (!record.closing && record.since + timeout < record.next_look)
    look_at(session, record, record.since + timeout);
}

void deadlines::closed(session_id session) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  strike_out(session, found->second);
  sessions_.erase(found);
}

void deadlines::clear() {
  sessions_.clear();
  calendar_.clear();
}

void deadlines::touch(session_id session, monotonic_time now) {
  const auto found = sessions_.find(session);
  if (found != sessions_.end()) found->second.since = now;
}

session_owner deadlines::resume(session_id session, session_owner owner, monotonic_time now) {
  const auto found = sessions_.find(session);
  TROUPE_CHECK(found != sessions_.end(), "only a session that exists is resumed");
  auto& record = found->second;
  record.since = now;
  record.closing = false;
  record.reports = 0;
  record.has_moved = record.has_moved || record.owner.server != owner.server;
  return std::exchange(record.owner, owner);
}

session_owner deadlines::moved(session_id session, session_owner owner) {
  const auto found = sessions_.find(session);
  return found == sessions_.end() ? session_owner{} : std::exchange(found->second.owner, owner);
}

std::vector<session_id> deadlines::expire(monotonic_time now, const hearing& heard_until,
                                          nanoseconds unnoticed) {
  std::vector<session_id> expired;
  while (!calendar_.empty() && calendar_.begin()->first <= now) {
    const auto due = calendar_.extract(calendar_.begin());
    const auto before = static_cast<std::ptrdiff_t>(expired.size());
    for (const auto session : due.mapped())
      if (is_over(session, now, heard_until, unnoticed)) expired.push_back(session);
    // A hash table has another order in every run.
    std::sort(expired.begin() + before, expired.end());
  }
  return expired;
}

bool deadlines::is_over(session_id session, monotonic_time now, const hearing& heard_until,
                        nanoseconds unnoticed) {
  auto& record = sessions_.find(session)->second;
  const auto end = std::max(record.since, record.forgotten_until) + record.timeout;
  const auto owner = record.has_moved ? session_owner{} : record.owner;
  const auto known = heard_until(session, owner, now - unnoticed - record.timeout);
  if (!record.closing && known < end) {
    // By then it is known if its server goes on telling, or that one is not waited for any more.
    const auto due = std::min(now + (end - known), known + unnoticed + record.timeout);
    // A server that lags is waited for beyond that time.
    look_at(session, record, std::max(due, now + nanoseconds{1}));
    return false;
  }
  record.closing = true;
  ++record.reports;
  look_at(session, record, now + record.timeout + tick_);
  return true;
}

void deadlines::restart_all(monotonic_time now) {
  calendar_.clear();
  for (auto& [session, record] : sessions_) {
    record.closing = false;
    record.owner = {};
    record.since = now;
    record.next_look = round_up(now + record.timeout);
    calendar_[record.next_look].insert(session);
  }
}

void deadlines::postpone(monotonic_time t, nanoseconds by) {
  for (auto& [session, record] : sessions_)
    if (record.since <= t) record.since = record.since + by;
}

void deadlines::extend_forgotten(server_id server, monotonic_time previous, monotonic_time until) {
  for (auto& [session, record] : sessions_) {
    const auto owner = record.owner.server;
    if (record.since > previous && (record.has_moved || owner == server || owner == server_id{}))
      record.forgotten_until = std::max(record.forgotten_until, until);
  }
}

std::vector<session_id> deadlines::heard_since(monotonic_time t) const {
  std::vector<session_id> all;
  for (const auto& [session, record] : sessions_)
    if (record.since >= t) all.push_back(session);
  return all;
}

const session_record* deadlines::find(session_id session) const {
  const auto found = sessions_.find(session);
  return found == sessions_.end() ? nullptr : &found->second;
}

std::vector<std::pair<session_id, monotonic_time>> deadlines::list(std::size_t most) const {
  std::vector<std::pair<session_id, monotonic_time>> all;
  for (const auto& [session, record] : sessions_)
    if (!record.closing) all.emplace_back(session, round_up(record.since + record.timeout));
  const auto end = all.begin() + static_cast<std::ptrdiff_t>(std::min(most, all.size()));
  std::partial_sort(all.begin(), end, all.end(), [](const auto& a, const auto& b) {
    return std::tie(a.second, a.first) < std::tie(b.second, b.first);
  });
  all.erase(end, all.end());
  return all;
}

}  // namespace troupe::session
