// How sessions come to connections, and leave them.
#include <algorithm>
#include <string>
#include <utility>

#include "actors/gateway/rpc/desk.hpp"

namespace troupe::rpc {

void desk::open(session_wish wish, std::unique_ptr<opening_sink> sink) {
  if (wish.seen > known_applied_) {
    problem behind;
    behind.what = problem::kind::behind;
    behind.limit = known_applied_.value;
    behind.text = "the client has seen a later state than this server has; ask another one";
    return sink->refused(std::move(behind));
  }
  auto made = std::make_unique<member>();
  auto& one = *made;
  one.number = next_sequence();
  one.link = wish.link;
  one.connection = &connections_[wish.link];
  one.who = std::move(wish.who);
  one.opening = std::move(sink);
  one.watcher = std::move(wish.watcher);
  one.handshake = next_sequence();
  one.resumes = wish.resumes;
  by_number_.emplace(one.number, &one);
  members_.emplace(one.number, std::move(made));
  routes_.emplace(one.handshake, &one);
  if (wish.resumes) {
    resuming_.emplace(wish.resumes, one.handshake);
    turn_.resumes.push_back(
        {settings_.lane, one.handshake, wish.resumes, std::move(wish.password), wish.timeout});
  } else {
    turn_.opens.sessions.push_back(
        {{serving_.server, serving_.start, settings_.lane, one.handshake}, wish.timeout});
  }
  hint_.heard(one.link, now_);
  work();
}

std::uint64_t desk::join(std::uint64_t link, identities who, session_id session) {
  auto made = std::make_unique<member>();
  const auto number = made->number = next_sequence();
  made->link = link;
  made->connection = &connections_[link];
  made->session = session;
  made->who = std::move(who);
  by_number_.emplace(number, made.get());
  members_.emplace(number, std::move(made));
  return number;
}

std::uint64_t desk::join_passively(std::uint64_t link, identities who, session_id session) {
  const auto number = join(link, std::move(who), session);
  find(number)->passive = true;
  return number;
}

identities desk::holder_of(session_id session) const {
  const auto found = holders_.find(session);
  return found == holders_.end() ? nullptr : found->second->who;
}

void desk::forget_handshake(member& one) {
  if (one.handshake == 0) return;
  routes_.erase(one.handshake);
  resuming_.erase({one.resumes, one.handshake});
  one.handshake = 0;
}

/// `made`: the transaction that began the session, if that is known. Whoever resumes it says that
/// it has seen this, so that nobody who has not can say that there is no such session.
void desk::grant(member& to, session_id session, milliseconds timeout, std::string_view password,
                 zxid made) {
  forget_handshake(to);
  if (const auto held = holders_.find(session); held != holders_.end())
    end(*held->second, session_end::moved);
  holders_.emplace(session, &to);
  ++to.connection->sessions;
  to.session = session;
  // Zero would mean that it is not known.
  to.since = std::max(applied_, zxid{1});
  ++(to.resumes ? counters_.sessions_resumed : counters_.sessions_opened);
  const auto sink = std::move(to.opening);
  sink->granted({to.number, session, timeout, std::string{password}, std::max(applied_, made)});
}

/// The member is gone after this.
void desk::refuse(member& to, problem why) {
  const auto sink = std::move(to.opening);
  forget_handshake(to);
  remove(to);
  sink->refused(std::move(why));
}

/// The session is not in this connection any more.
void desk::let_go(member& one) {
  const auto held = holders_.find(one.session);
  if (held == holders_.end() || held->second != &one) return;
  holders_.erase(held);
  --one.connection->sessions;
}

std::optional<std::pair<session_id, identities>> desk::client(std::uint64_t session) const {
  const auto found = by_number_.find(session);
  if (found == by_number_.end()) return std::nullopt;
  const auto& one = *found->second;
  if (one.ended || !one.session) return std::nullopt;
  return std::pair{one.session, one.who};
}

std::optional<session_end> desk::end_of(std::uint64_t session) const {
  const auto found = by_number_.find(session);
  return found == by_number_.end() ? std::nullopt : found->second->ended;
}

std::uint64_t desk::events_told(std::uint64_t session) const {
  const auto found = by_number_.find(session);
  return found == by_number_.end() ? 0 : found->second->events_told;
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
  turn_.gone.watchers.push_back({settings_.lane, one.number});
  work();
}

void desk::remove(member& one) {
  if (one.handshake != 0 && one.resumes) turn_.withdrawn.sequences.push_back(one.handshake);
  forget_handshake(one);
  for (const auto& expected : one.slots)
    routes_.erase(expected.sequence);
  for (const auto& waiting : one.batches)
    counters_.outstanding -= waiting->missing;
  let_go(one);
  let_go(one, one.held);
  turn_.gone.watchers.push_back({settings_.lane, one.number});
  work();
  streams_.drop_session(one.number);
  std::erase(with_events_, one.number);
  hint_.left(one.link);
  by_number_.erase(one.number);
  if (auto*& last = found_[one.number % found_.size()]; last == &one) last = nullptr;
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

void desk::on(const role::session::resumed& message) {
  const auto found = routes_.find(message.sequence);
  if (found == routes_.end()) return;
  auto& to = *found->second;
  if (message.ok) return grant(to, message.session, message.timeout, message.password, {});
  problem gone;
  gone.what = problem::kind::session_expired;
  refuse(to, std::move(gone));
}

void desk::on(const role::session::moved& message) {
  const auto found = holders_.find(message.session);
  if (found != holders_.end()) end(*found->second, session_end::moved);
}

void desk::on(const role::broadcast::serving_changed& message) {
  serving_ = message;
  known_applied_ = std::max(known_applied_, message.applied);
  // Before the first session no event can be overtaken.
  if (holders_.empty()) applied_ = std::max(applied_, message.applied);
  if (message.replaced) barriers_.begin_anew();
  if (message.replaced) expire_listings(true);  // their watches are gone
}

/// Nobody knows its password, and nobody ever will.
void desk::close_unclaimed(session_id session) {
  turn_.writes.requests.push_back(
      {{serving_.server, serving_.start, settings_.lane, next_sequence()},
       session,
       nullptr,
       0,
       close_session_op{close_cause::client},
       zxid{}});
  work();
}

void desk::deliver(role::tree::session_reply& item) {
  const auto found = routes_.find(item.sequence);
  if (found == routes_.end()) {
    // Its client has gone meanwhile.
    if (item.error == error_code::ok && !holders_.contains(item.session))
      close_unclaimed(item.session);
    return;
  }
  auto& to = *found->second;
  if (item.error == error_code::ok)
    return grant(to, item.session, item.timeout, item.password, item.zxid);
  problem none;
  none.error = item.error;
  if (item.error == error_code::not_read_only)
    none.text = "there is no space for its log, and so none for new sessions";
  refuse(to, std::move(none));
}

void desk::deliver(role::tree::session_ended& item) {
  if (end_observer_) end_observer_(item);
  // The session component may have said yes to a client before it heard of the end; that answer
  // comes by another way than this, and must find nobody.
  for (auto one = resuming_.lower_bound({item.session, 0});
       one != resuming_.end() && one->first == item.session;
       one = resuming_.lower_bound({item.session, 0})) {
    problem gone;
    gone.what = problem::kind::session_expired;
    refuse(*routes_.at(one->second), std::move(gone));
  }
  const auto found = holders_.find(item.session);
  if (found == holders_.end()) return;
  const auto cause = item.cause == close_cause::client    ? session_end::client
                     : item.cause == close_cause::expired ? session_end::expired
                                                          : session_end::administrator;
  end(*found->second, cause);
}

}  // namespace troupe::rpc
