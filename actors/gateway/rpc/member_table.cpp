#include "actors/gateway/rpc/member_table.hpp"

#include <utility>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>

namespace troupe::rpc {

problem ended_as(session_end cause) {
  problem error;
  error.what =
      cause == session_end::moved ? problem::kind::session_moved : problem::kind::session_expired;
  return error;
}

void session_member::set_counted(bool counts) {
  if (std::exchange(counted, counts) == counts) return;
  TROUPE_CHECK(counts || connection.sessions > 0, "the connection counts each granted session");
  connection.sessions = counts ? connection.sessions + 1 : connection.sessions - 1;
}

void session_member::send_events() {
  if (!events.empty()) watcher->happened(std::exchange(events, {}));
}

session_member& member_table::add(std::uint64_t link, identities caller, session_id session) {
  auto owner = std::make_unique<session_member>(links_[link], outstanding_);
  auto& member = *owner;
  member.number = core_.next_number();
  member.link = link;
  member.session = session;
  member.caller = std::move(caller);
  core_.add(member, member.number);
  members_.emplace(member.number, std::move(owner));
  return member;
}

void member_table::remove(session_member& member) {
  member.operations.abandon();
  member.set_counted(false);
  std::erase(with_events_, member.number);
  core_.hint().left(member.link);
  core_.remove(member);
  // The member's watcher may hold another session, whose removal then enters this function again.
  const auto removed = members_.extract(member.number);
  TROUPE_CHECK(!removed.empty(), "a member is removed once");
}

std::vector<std::uint64_t> member_table::of_link(std::uint64_t link) const {
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, member] : members_)
    if (member->link == link) numbers.push_back(number);
  return numbers;
}

void member_table::start_timeout(session_member& member, milliseconds timeout, monotonic_time now) {
  if (member.link == api_link) return;  // The leader confirms each HTTP request's session.
  member.timeout = timeout;
  member.renew_by = now + timeout;
  // The leader has counted since it sent its answer, which may have been delayed.
  if (!core_.server().leading) core_.touch(member.session);
}

bool member_table::renew_after_deadline(session_member& member, monotonic_time now) {
  if (member.ended || member.passive || !member.session) return true;
  core_.hint().heard(member.link, now);
  core_.touch(member.session);
  if (member.renew_by == session_member::no_deadline) return true;
  if (!member.has_backlog()) {
    member.connection.has_late_session = true;
    return false;
  }
  member.renew_by = now + member.timeout;  // The admission of its backlog has renewed the session.
  return true;
}

void member_table::queue_event(session_member& member, event fired) {
  if (member.events.empty()) with_events_.push_back(member.number);
  member.events.push_back(std::move(fired));
  member.operations.count_event();
}

void member_table::send_events() {
  for (const auto number : std::exchange(with_events_, {}))
    if (auto* const member = find(number)) member->send_events();
}

void member_table::release_idle_memory() {
  for (const auto& [number, member] : members_)
    member->operations.release_idle_memory();
}

std::vector<client_info> member_table::clients_in(session_range sessions) const {
  std::vector<client_info> clients;
  for (const auto& [number, member] : members_) {
    if (member->link == api_link || !sessions.contains(member->session) ||
        core_.holder_of(member->session) != member.get())
      continue;
    clients.push_back({member->session, "native", member->caller->front().id, member->client_name,
                       shown_user(*member->caller)});
  }
  return clients;
}

void member_table::close_sessions_of_removed_users(const gateways::access_change& change) {
  for (const auto& [number, member] : members_)
    if (member->counted) core_.close_if_user_removed(change, member->session, member->caller);
}

std::map<std::uint64_t, gateways::access_loss>
member_table::losses(const gateways::access_change& change) const {
  std::map<std::uint64_t, gateways::access_loss> by_link;
  for (const auto& [number, member] : members_) {
    if (const auto loss = change.loss_of(member->caller); loss != gateways::access_loss::none)
      by_link.emplace(member->link, loss);
  }
  return by_link;
}

}  // namespace troupe::rpc
