// How sessions come to connections, and leave them.
#include <algorithm>
#include <string>
#include <utility>

#include "actors/gateway/rpc/desk.hpp"

namespace troupe::rpc {

void desk::open(session_wish wish, std::unique_ptr<opening_sink> sink) {
  if (wish.seen > core_.applied()) {
    clients_ahead_.refused(wish.client_name, wish.seen, core_.applied(), now_);
    problem behind;
    behind.what = problem::kind::behind;
    behind.limit = core_.applied().value;
    behind.text =
        "the client has seen a later state than this server has; connect to another member, or "
        "restart the client if the server's data was erased or restored";
    return sink->refused(std::move(behind));
  }
  auto& one = *find(join(wish.link, std::move(wish.who), {}));
  one.opening = std::move(sink);
  one.watcher = std::move(wish.watcher);
  one.client_name = std::move(wish.client_name);
  one.resumes = static_cast<bool>(wish.resumes);
  if (one.resumes)
    core_.resume(one, wish.resumes, std::move(wish.password), wish.timeout);
  else
    core_.open(one, wish.timeout);
  core_.hint().heard(one.link, now_);
}

std::uint64_t desk::join(std::uint64_t link, identities who, session_id session) {
  auto made = std::make_unique<member>();
  const auto number = made->number = core_.next_number();
  made->link = link;
  made->connection = &connections_[link];
  made->session = session;
  made->who = std::move(who);
  core_.add(*made, number);
  members_.emplace(number, std::move(made));
  return number;
}

std::uint64_t desk::join_passively(std::uint64_t link, identities who, session_id session) {
  const auto number = join(link, std::move(who), session);
  find(number)->passive = true;
  return number;
}

std::vector<client_info> desk::clients_in(session_range sessions, std::uint64_t api_link) const {
  std::vector<client_info> clients;
  for (const auto& [number, holder] : members_) {
    if (holder->link == api_link || !sessions.contains(holder->session) ||
        core_.holder_of(holder->session) != holder.get())
      continue;
    clients.push_back({holder->session, "native", holder->who->front().id, holder->client_name,
                       shown_user(*holder->who)});
  }
  return clients;
}

void desk::handshake_done(gateways::session_client& holder,
                          const role::tree::session_reply& reply) {
  auto& to = static_cast<member&>(holder);
  const auto sink = std::move(to.opening);
  if (reply.error == error_code::ok) {
    to.session = reply.session;
    to.counted = true;
    ++to.connection->sessions;
    ++(to.resumes ? counters_.sessions_resumed : counters_.sessions_opened);
    // A client resumes with this zxid, so a server that lacks the session cannot call it expired.
    return sink->granted(
        {to.number, reply.session, reply.timeout, reply.password, std::max(told(), reply.zxid)});
  }
  auto error = to.resumes ? ended_as(session_end::expired) : problem{};
  if (!to.resumes) error.error = reply.error;
  if (reply.error == error_code::not_read_only)
    error.text = "no session can be opened while writes are refused; check the free disk space of "
                 "the servers, then retry";
  remove(to);
  sink->refused(std::move(error));
}

void desk::session_moved(gateways::session_client& holder, std::size_t dropped) {
  auto& former = static_cast<member&>(holder);
  if (dropped == 0) return end(former, session_end::moved);
  auto unanswered = std::exchange(former.slots, {});
  while (unanswered.size() > dropped)
    former.slots.push(unanswered.pop());
  end(former, session_end::moved);  // The member stays, because it has unanswered batches.
  for (const auto& expected : unanswered)
    settle(former, expected, {told(), ended_as(session_end::moved)});
  leave_if_answered(former);
}

void desk::session_ended(gateways::session_client& holder, const role::tree::session_ended& ended) {
  const auto cause = ended.cause == close_cause::client    ? session_end::client
                     : ended.cause == close_cause::expired ? session_end::expired
                                                           : session_end::administrator;
  end(static_cast<member&>(holder), cause);
}

/// The session is not in this connection any more.
void desk::let_go(member& one) {
  if (std::exchange(one.counted, false)) --one.connection->sessions;
}

std::optional<std::pair<session_id, identities>> desk::client(std::uint64_t session) const {
  const auto* const one = find(session);
  if (!one || one->ended || !one->session) return std::nullopt;
  return std::pair{one->session, one->who};
}

std::optional<session_end> desk::end_of(std::uint64_t session) const {
  const auto* const one = find(session);
  return one ? one->ended : std::nullopt;
}

std::uint64_t desk::events_told(std::uint64_t session) const {
  const auto* const one = find(session);
  return one ? one->events_told : 0;
}

/// What was asked for is still answered; what is asked for from now on is refused.
void desk::end(member& one, session_end cause) {
  if (one.ended) return;
  one.ended = cause;
  let_go(one);
  tell_events(one);  // such as those of the transaction that ended it
  if (one.watcher) one.watcher->ended(cause);
  streams_.end_session(one.number, cause);
  leave_if_answered(one);
}

/// The tree drops parked reads of those who are gone, so they go when nothing is expected any more.
/// The member may be gone after this.
void desk::leave_if_answered(member& one) {
  if (one.dropped && one.batches.empty()) return remove(one);
  if (!one.ended || !one.slots.empty() || !one.lists.empty()) return;
  core_.drop_watcher(one.number);
}

void desk::remove(member& one) {
  for (const auto& waiting : one.batches)
    counters_.outstanding -= waiting->missing;
  let_go(one);
  let_go(one, one.held);
  core_.drop_watcher(one.number);
  streams_.drop_session(one.number);
  std::erase(with_events_, one.number);
  core_.hint().left(one.link);
  core_.remove(one);
  // Its watcher may be the last to hold another session, which then comes here, too.
  const auto gone = members_.extract(one.number);
}

void desk::release(std::uint64_t session) {
  auto* const one = find(session);
  if (!one) return;
  one->dropped = true;
  leave_if_answered(*one);
}

void desk::release_link(std::uint64_t link) {
  std::vector<std::uint64_t> gone;
  for (const auto& [number, one] : members_)
    if (one->link == link) gone.push_back(number);
  for (const auto number : gone)
    if (const auto found = members_.find(number); found != members_.end()) remove(*found->second);
  connections_.erase(link);
}

// ---------------------------------------------------------- from other rooms

void desk::on(const role::broadcast::serving_changed& message) {
  core_.on(message);
  if (message.replaced) barriers_.begin_anew();
  if (message.replaced) expire_listings(true);  // their watches are gone
}

gateways::access_change desk::use_policy(const std::shared_ptr<const access_policy>& next) {
  policy_ = gateways::admin_policy{policy_.admins(), next};
  auto change = core_.use_policy(next);
  if (!change.is_restrictive()) return change;
  for (const auto& [number, client] : members_) {
    if (client->counted) core_.close_if_user_removed(change, client->session, client->who);
  }
  return change;
}

std::map<std::uint64_t, gateways::access_loss>
desk::losses(const gateways::access_change& change) const {
  std::map<std::uint64_t, gateways::access_loss> by_link;
  for (const auto& [number, client] : members_) {
    if (const auto loss = change.loss_of(client->who); loss != gateways::access_loss::none)
      by_link.emplace(client->link, loss);
  }
  return by_link;
}

void desk::deliver(role::tree::session_ended& item) {
  if (end_observer_) end_observer_(item);
  core_.on(item);
}

}  // namespace troupe::rpc
