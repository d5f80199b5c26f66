#include "actors/gateway/zookeeper/switchboard.hpp"

#include <algorithm>
#include <variant>

#include <troupe/base/text.hpp>

#include "actors/gateway/zookeeper/socket_stream.hpp"

namespace troupe::zk {
namespace {

/// A connection that holds so much more than was counted is counted at once.
constexpr std::size_t large_growth = 1 << 20;

}  // namespace

switchboard::switchboard(gateway_settings settings, std::uint64_t first_number, monotonic_time now,
                         wall_time wall)
    : settings_(std::move(settings)), words_(settings_.four_letter_words),
      core_(settings_.lane, first_number, *this), now_(now), wall_(wall), started_(now) {}

// --------------------------------------------------------------- connections

std::optional<refusal> switchboard::refuses(const std::string& address) const {
  if (settings_.max_connections != 0 && connections_.size() >= settings_.max_connections) {
    return refusal{refusal::limit_of::connections,
                   formatted("max_connections is {}", settings_.max_connections)};
  }
  const auto most = settings_.max_connections_per_address;
  const auto held = per_address_.find(address);
  if (most != 0 && held != per_address_.end() && held->second >= most) {
    return refusal{refusal::limit_of::connections_per_address,
                   formatted("max_connections_per_address is {}", most)};
  }
  return std::nullopt;
}

connection& switchboard::accept(std::string peer, std::string address) {
  const auto number = core_.next_number();
  ++per_address_[address];
  auto made =
      std::make_unique<connection>(number, std::move(peer), std::move(address), settings_.limits,
                                   static_cast<connection_host&>(*this), now_);
  auto& result = *made;
  core_.add(result, number);
  connections_.emplace(number, std::move(made));
  mark(result);
  return result;
}

void switchboard::remove(connection& gone) {
  core_.remove(gone);
  counters_.outstanding -= gone.outstanding();
  counters_.held_bytes -= gone.counted_held;
  std::erase_if(arrivals_, [&](const auto& one) { return one.connection == gone.number(); });
  std::erase_if(questions_,
                [&](const auto& one) { return one.second.connection == gone.number(); });
  read_only_resumes_.erase(gone.number());
  if (gone.marked) std::erase(marked_, &gone);
  if (gone.session()) core_.drop_watcher(gone.number());
  const auto held = per_address_.find(gone.address());
  if (--held->second == 0) per_address_.erase(held);
  core_.hint().left(gone.number());
  connections_.erase(gone.number());
}

connection* switchboard::find(std::uint64_t number) {
  return static_cast<connection*>(core_.find(number));
}

void switchboard::mark(connection& one) {
  if (std::exchange(one.marked, true)) return;
  marked_.push_back(&one);
}

void switchboard::flush(connection& to) {
  if (to.stream) to.stream->flush();
}

void switchboard::recount(connection& one) noexcept {
  counters_.held_bytes -= one.counted_held;
  one.counted_held = one.held();
  counters_.held_bytes += one.counted_held;
}

void switchboard::count_held(connection& one) {
  recount(one);
  if (counters_.held_bytes <= settings_.limits.held_bytes) return;
  // What left for a client is not counted at once, and much may leave now.
  for (const auto& [number, other] : connections_) {
    flush(*other);
    recount(*other);
  }
  if (counters_.held_bytes > settings_.limits.held_bytes) close_largest();
}

void switchboard::close_largest() {
  // Some room more than is needed now, so that not every byte from now on asks everybody again.
  const auto enough = settings_.limits.held_bytes - settings_.limits.held_bytes / 16;
  std::vector<connection*> by_size;
  by_size.reserve(connections_.size());
  for (const auto& [number, one] : connections_)
    by_size.push_back(one.get());
  std::sort(by_size.begin(), by_size.end(), [](const auto* a, const auto* b) {
    return std::pair{b->counted_held, a->number()} < std::pair{a->counted_held, b->number()};
  });
  for (auto* one : by_size) {
    if (counters_.held_bytes <= enough) return;
    close_for_memory(*one);
  }
}

void switchboard::close_for_memory(connection& one) {
  ++counters_.closed_for_memory;
  one.abort(
      formatted("all connections together exceed max_held_bytes ({}), and this one holds the most: "
                "{} bytes; make the client send less at once or read faster, or raise that option",
                settings_.limits.held_bytes, one.counted_held),
      true);
  recount(one);
  mark(one);
}

void switchboard::receive(connection& from, std::string_view bytes) {
  core_.hint().heard(from.number(), now_);
  resume_if_logged_in(from);  // The policy may have changed.
  from.receive(bytes, now_);
  if (from.renews_session()) core_.touch(from.session());
  recount(from);
  // Most requests leave nothing to do for their connection until they are answered.
  if (from.wants_turn() || counters_.held_bytes > settings_.limits.held_bytes) mark(from);
}

void switchboard::resume_input(connection& which) { which.resume_input(now_); }

void switchboard::input_ended(connection& from) {
  from.input_ended();
  mark(from);
}

void switchboard::broken(connection& which, std::string_view why) {
  which.abort(why);
  mark(which);
}

void switchboard::tick() {
  for (const auto& [number, one] : connections_) {
    one->tick(now_);
    if (one->state() >= connection::phase::closing) mark(*one);
  }
}

void switchboard::turn_away(std::string_view reason, bool sessions) {
  turning_away_ = reason;
  for (const auto& [number, one] : connections_) {
    const auto state = one->state();
    const bool has_session = state == connection::phase::serving;
    if (has_session ? !sessions : state != connection::phase::connecting) continue;
    one->close(reason);
    mark(*one);
  }
  if (!sessions || !read_only_.enabled() || serving()) return;
  read_only_.set_leaderless(true);
  // The answer carries the bounds of session timeouts.
  turn_.session_questions.push_back({settings_.lane, core_.next_number(), 0});
  core_.want_turn();
}

void switchboard::drain() {
  for (const auto& [number, one] : connections_) {
    one->drain();
    mark(*one);
  }
}

void switchboard::give_up(bool farewells, std::string_view reason) {
  for (const auto& [number, one] : connections_) {
    if (one->state() >= connection::phase::closing && !farewells) continue;
    one->abort(formatted("{}; the client must reconnect", reason), true);
    mark(*one);
  }
}

gateway_turn switchboard::take_turn() {
  if (read_only()) admit_arrivals();
  static_cast<gateways::session_turn&>(turn_) = core_.take_turn(now_);
  return std::exchange(turn_, {});
}

// ------------------------------------------------------------------ requests

std::uint64_t switchboard::write(connection& from, write_op&& op) {
  return core_.write(from, from.session(), from.who(), 0, std::move(op));
}

std::uint64_t switchboard::read(connection& from, read_op&& op) {
  core_.hint().read(now_);
  auto& request = core_.read(from, from.session(), from.who());
  request.op = std::move(op);
  return request.sequence;
}

void switchboard::identities_changed(connection& from) {
  core_.identify(from, from.who());
  resume_if_logged_in(from);
}

void switchboard::sasl_step(connection& from, std::string_view token) {
  turn_.sasl_tokens.emplace_back(from.number(), token);
  core_.want_turn();
}

void switchboard::sync_for_login(connection& from) {
  core_.sync([this, number = from.number()](bool succeeded) {
    if (auto* const to = find(number)) {
      to->login_synced(succeeded, now_);
      mark(*to);
    }
  });
}

void switchboard::on_sasl(std::uint64_t number, const sasl_result& outcome) {
  if (auto* const to = find(number)) {
    to->sasl_done(outcome, now_);
    mark(*to);
  }
}

// ------------------------------------------------------------------ sessions

void switchboard::connect(connection& from, connect_request request) {
  if (read_only()) return arrivals_.push_back({from.number(), std::move(request)});
  if (takes_requests()) return admit(from, request);
  if (!turning_away_.empty()) return from.close(turning_away_);
  // The client waits for a quick election, until `turn_away`.
  arrivals_.push_back({from.number(), std::move(request)});
}

bool switchboard::refuse_if_ahead(connection& from, const connect_request& request, zxid applied) {
  if (request.last_zxid_seen <= static_cast<std::int64_t>(applied.value)) return false;
  refusal_log_.client_ahead(from.peer(), zxid{static_cast<std::uint64_t>(request.last_zxid_seen)},
                            applied, now_);
  from.close("the client has seen a later state than this server has");
  return true;
}

void switchboard::admit(connection& from, const connect_request& request) {
  if (refuse_if_ahead(from, request, core_.applied())) return;
  const milliseconds timeout{request.timeout_ms};
  const zxid seen{static_cast<std::uint64_t>(request.last_zxid_seen)};
  if (!request.session) {
    core_.open(from, timeout, from.who());
  } else if (from.may_renew()) {
    core_.resume(from, request.session, request.password, timeout, {seen});
  } else {
    from.defer_resume(request);
    core_.check(from, request.session, request.password, timeout, seen);
  }
}

void switchboard::resume_if_logged_in(connection& from) {
  if (from.claim_state() != connection::claim::awaits_login ||
      from.state() != connection::phase::serving || !from.may_renew())
    return;
  auto request = from.begin_resume();
  core_.resume(from, request.session, std::move(request.password),
               milliseconds{request.timeout_ms});
}

void switchboard::admit_read_only(connection& from, const connect_request& request) {
  if (!request.read_only)
    return from.close("this server is read-only, and the client does not accept read-only mode");
  if (refuse_if_ahead(from, request, read_only_.tree_zxid())) return;
  from.make_read_only();
  if (request.session && !read_only_mode::is_local(request.session)) {
    read_only_resumes_.emplace(from.number(), request);
    core_.read(from, {}, from.who()).op = list_sessions_op{{request.session.value - 1}, 1};
    return;
  }
  const milliseconds timeout{request.timeout_ms};
  const auto local = request.session ? read_only_.resume(request.session, request.password, timeout)
                                     : read_only_.open(from.number(), timeout);
  if (!local) return from.expired();
  core_.grant(from, {0, {}, error_code::ok, local->id, local->timeout, local->password});
}

/// Only a leader knows whether a global session is alive. Resuming one that owns ephemeral znodes
/// would tell the client that it still holds its locks. The tree has every znode that the client
/// knows of, because it is not behind the client's last zxid.
void switchboard::resume_read_only(connection& from, const read_result& listed) {
  auto entry = read_only_resumes_.extract(from.number());
  if (entry.empty()) return;
  auto& request = entry.mapped();
  if (listed.sessions.empty() || listed.sessions.front().session != request.session)
    return from.close("this server is read-only, and does not know the session");
  if (listed.sessions.front().ephemerals != 0)
    return from.close("this server is read-only, and the session owns ephemeral znodes");
  core_.verify(from, request.session, std::move(request.password),
               zxid{static_cast<std::uint64_t>(request.last_zxid_seen)});
}

void switchboard::close_read_only(std::string_view reason) {
  for (const auto& [number, one] : connections_) {
    if (!one->read_only()) continue;
    one->close(reason);
    mark(*one);
  }
}

void switchboard::on(const role::broadcast::serving_changed& message) {
  core_.on(message);
  if (read_only() && message.history_in_doubt)
    close_read_only("another member may have newer data");
  read_only_.set_history_in_doubt(message.history_in_doubt);
  // No connection outlives a trial's link, so waiting would only use up the sessions' time.
  if (!message.serving && message.trial)
    turn_away("this server has no verified link to ZooKeeper; try another member", true);
  if (!message.serving) return;
  turning_away_.clear();
  if (read_only()) close_read_only("this server has a leader again");
  read_only_.set_leaderless(false);
  for (const auto& [number, one] : connections_) {
    if (message.replaced && one->session() != session_id{})
      one->close("this server has replaced its tree with a snapshot");
    mark(*one);  // their requests waited
  }
  if (takes_requests()) admit_arrivals();
}

void switchboard::admit_arrivals() {
  for (auto& one : std::exchange(arrivals_, {})) {
    auto* from = find(one.connection);
    if (!from || from->state() != connection::phase::connecting) continue;
    read_only() ? admit_read_only(*from, one.request) : admit(*from, one.request);
    mark(*from);
  }
}

void switchboard::handshake_done(gateways::session_client& client,
                                 const role::tree::session_reply& reply) {
  auto& to = static_cast<connection&>(client);
  const bool follows_login = to.claim_state() == connection::claim::resuming;
  if (follows_login && reply.error == error_code::ok)
    to.resumed(reply.timeout, now_);
  else if (follows_login)
    to.close("the session has expired during the login");
  else if (reply.error == error_code::ok)
    to.connected(reply.session, reply.timeout, reply.password, now_);
  else if (to.read_only())  // "Expired" would end a session that may survive.
    to.close("this server is read-only, and cannot verify the session");
  else if (reply.error == error_code::session_expired)
    to.expired();
  else
    to.close(formatted("cannot open or resume a session: {}; if this recurs, check the servers "
                       "with `troupe doctor`",
                       to_string(reply.error)),
             true);
  // The leader has counted since it sent its answer, which may have been delayed.
  if (reply.error == error_code::ok && !core_.server().leading && to.renews_session())
    core_.touch(to.session());
  mark(to);
}

void switchboard::session_moved(gateways::session_client& client, std::size_t /*dropped*/) {
  auto& former = static_cast<connection&>(client);
  former.close("its session was resumed by another connection");
  mark(former);
}

void switchboard::session_ended(gateways::session_client& client,
                                const role::tree::session_ended& event) {
  auto& holder = static_cast<connection&>(client);
  holder.session_gone(formatted("its session ended: {}", to_string(event.cause)));
  mark(holder);
}

// ------------------------------------------------------------------ outcomes

void switchboard::on(role::tree::output& message) {
  // The tree reports zxid 0 when it starts to load a leader's snapshot.
  if (read_only() && message.applied == zxid{}) close_read_only("the tree is being replaced");
  read_only_.set_tree_zxid(message.applied);
  std::optional<gateways::access_change> change;
  if (message.policy) {
    change = core_.use_policy(message.policy);
    admin_uses_ = {};
  }
  for (auto& item : message.items) {
    if (auto* read = std::get_if<role::tree::read_reply>(&item)) {
      deliver(*read);
    } else {
      std::visit([this](auto& one) { deliver(one); }, item);
    }
  }
  core_.delivered_through(message.applied);
  if (change && change->is_restrictive()) close_after(*change);
}

/// Enabling access control closes nothing here: the protocol has no waiting calls, and the tree
/// checks each watch event.
void switchboard::close_after(const gateways::access_change& change) {
  for (const auto& [number, client] : connections_) {
    if (client->renews_session())
      core_.close_if_user_removed(change, client->session(), client->who());
    const auto loss = change.loss_of(client->who());
    if (loss == gateways::access_loss::none || loss == gateways::access_loss::enabled) continue;
    client->close(to_string(loss), true);
    mark(*client);
  }
}

void switchboard::deliver(role::tree::write_reply& item) {
  const auto [client, ticket] = core_.on(item);
  if (auto* to = static_cast<connection*>(client)) {
    to->write_done(ticket, item.zxid, item.results, now_);
    if (gateways::reports_move(item)) core_.evict(*to);
    mark(*to);
  }
}

void switchboard::deliver(role::tree::read_reply& item) {
  if (auto* to = find(item.connection)) {
    if (to->state() == connection::phase::connecting)
      resume_read_only(*to, item.result);
    else
      to->read_done(item.sequence, item.zxid, item.result, now_);
    refusal_log_.check_read(item.result, to->peer(), now_);
    mark(*to);
    // One batch may hold large answers for many.
    if (to->held() > to->counted_held + large_growth) count_held(*to);
  }
}

void switchboard::deliver(role::tree::read_piece& item) {
  auto* const to = find(item.connection);
  if (!to) return;
  if (item.given_up) {
    to->abort(
        "a getChildren or getEphemerals request was aborted, because too many znodes were deleted "
        "or the tree was replaced while it waited; the client can reconnect and retry",
        true);
  } else {
    to->names_arrived(std::move(item.names));
  }
  mark(*to);
  if (to->held() > to->counted_held + large_growth) count_held(*to);
}

void switchboard::deliver(role::tree::watch_event& item) {
  event_frame_.clear();
  encode_event(event_frame_, item.kind, item.path, item.zxid);
  for (const auto number : item.connections) {
    if (auto* to = find(number)) {
      to->event(event_frame_);
      mark(*to);
      if (to->held() > to->counted_held + large_growth) count_held(*to);
    }
  }
}

}  // namespace troupe::zk
