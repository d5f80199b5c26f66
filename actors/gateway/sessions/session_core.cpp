#include "actors/gateway/sessions/session_core.hpp"

#include <algorithm>
#include <variant>

#include <troupe/base/check.hpp>
#include <troupe/base/turn_lists.hpp>

namespace troupe::gateways {
namespace {

/// A heavier write saves up over several turns, so clients get equal work rather than equal counts.
constexpr write_weight credit_per_turn = 16;

bool has_user_identity(const identities& caller) {
  return caller && std::ranges::count(*caller, user_scheme, &identity::scheme) > 0;
}

}  // namespace

// ------------------------------------------------------------------- clients

void session_core::add(session_client& client, std::uint64_t id) {
  client.id_ = id;
  const bool is_new = clients_.emplace(id, &client).second;
  TROUPE_CHECK(is_new, "each client has its own id");
}

void session_core::remove(session_client& client) {
  if (const auto pending = handshakes_.find(client.handshake_); pending != handshakes_.end()) {
    if (pending->second.resumes) {
      turn_.withdrawn.sequences.push_back(client.handshake_);
      want_turn();
    }
    take_handshake(client.handshake_);
  }
  // A client need not wait for the reply to its close, and its locks must not outlast it.
  for (auto& request : client.backlog_) {
    auto* const queued = std::get_if<session_client::queued_write>(&request);
    if (queued && std::holds_alternative<close_session_op>(queued->request.op))
      submit(client, std::move(queued->request), queued->known, write_window::pool::bulk);
  }
  drop_backlog(client);
  for (const auto session : std::exchange(client.sessions_, {}))
    holders_.erase(session);
  clients_.erase(client.id_);
  recent_[client.id_ % recent_.size()] = nullptr;
}

session_client* session_core::find(std::uint64_t id) {
  auto*& cached = recent_[id % recent_.size()];
  if (cached && cached->id_ == id) return cached;
  const auto found = clients_.find(id);
  if (found == clients_.end()) return nullptr;
  cached = found->second;
  return cached;
}

const session_client* session_core::find(std::uint64_t id) const {
  const auto found = clients_.find(id);
  return found == clients_.end() ? nullptr : found->second;
}

const session_client* session_core::writer_of(std::uint64_t sequence) const {
  const auto found = routes_.find(sequence);
  return found == routes_.end() ? nullptr : find(found->second.client);
}

void session_core::drop_watcher(std::uint64_t id) {
  turn_.gone.watchers.push_back({lane_, id});
  want_turn();
}

void session_core::identify(session_client& client, identities caller) {
  // Other logins take no zxid, as in ZooKeeper. The session's first write records them.
  if (client.awaits_user_ && has_user_identity(caller) && client.sessions_.size() == 1 &&
      server_.serving) {
    client.awaits_user_ = false;
    turn_.writes.requests.push_back({origin_of(next_number()), *client.sessions_.begin(), caller, 0,
                                     script_op{}, client.since_});
  }
  turn_.identities.push_back({{lane_, client.id_}, std::move(caller)});
  want_turn();
}

// ------------------------------------------------------------------ sessions

std::uint64_t session_core::open(session_client& client, milliseconds timeout, identities caller) {
  const auto ticket = client.handshake_ = next_number();
  handshakes_.emplace(ticket, handshake{client.id_, {}});
  client.awaits_user_ = !has_user_identity(caller);
  turn_.opens.sessions.push_back({origin_of(ticket), timeout, std::move(caller)});
  want_turn();
  return ticket;
}

void session_core::resume(session_client& client, session_id session, std::string password,
                          milliseconds timeout, std::vector<zxid> seen, bool wants_notice,
                          bool is_heartbeat) {
  const auto ticket = client.handshake_ = next_number();
  handshakes_.emplace(ticket, handshake{client.id_, session});
  resuming_.emplace(session, ticket);
  turn_.resumes.push_back({lane_, ticket, session, std::move(password), timeout});
  turn_.resumes.back().refuse_imported = access_->mode() == access_mode::on;
  turn_.resumes.back().seen = std::move(seen);
  turn_.resumes.back().wants_notice = wants_notice;
  turn_.resumes.back().is_heartbeat = is_heartbeat;
  want_turn();
}

void session_core::verify(session_client& client, session_id session, std::string password,
                          zxid seen) {
  resume(client, session, std::move(password), {}, {seen});
  turn_.resumes.back().verify_only = true;
}

void session_core::check(session_client& client, session_id session, std::string password,
                         milliseconds timeout, zxid seen) {
  resume(client, session, std::move(password), timeout, {seen});
  turn_.resumes.back().check_only = true;
}

void session_core::check_remote(session_id session, std::string password,
                                std::function<void(bool)> done) {
  const auto ticket = next_number();
  remote_checks_.emplace(ticket, std::move(done));
  turn_.resumes.push_back({lane_, ticket, session, std::move(password)});
  turn_.resumes.back().check_only = true;
  want_turn();
}

session_client* session_core::take_handshake(std::uint64_t ticket) {
  const auto entry = handshakes_.extract(ticket);
  if (entry.empty()) return nullptr;
  resuming_.erase({entry.mapped().resumes, ticket});
  return find(entry.mapped().client);
}

void session_core::refuse_resume(std::uint64_t ticket) {
  if (auto* const client = take_handshake(ticket))
    listener_.handshake_done(*client, {ticket, {}, error_code::session_expired, {}, {}, {}});
}

void session_core::grant(session_client& client, const role::tree::session_reply& reply) {
  if (auto* const previous = holder_of(reply.session); previous && previous != &client)
    evict(*previous);
  holders_.emplace(reply.session, &client);
  client.sessions_.insert(reply.session);
  client.since_ = std::max(delivered_, zxid{1});  // Zero would mean unknown.
  listener_.handshake_done(client, reply);
}

void session_core::release(session_client& client, session_id session) {
  if (client.sessions_.erase(session) > 0) holders_.erase(session);
}

void session_core::evict(session_client& client) {
  for (const auto session : std::exchange(client.sessions_, {}))
    holders_.erase(session);
  listener_.session_moved(client, drop_backlog(client));
}

/// A member that does not serve may show an older policy while it loads a snapshot. It leaves the
/// session to expire.
void session_core::close_if_user_removed(const access_change& change, session_id session,
                                         const identities& caller) {
  if (server_.serving && change.removes_user_of(caller))
    write_own(session, close_session_op{close_cause::administrator});
}

void session_core::touch(session_id session) {
  expect_as_many(turn_.touches.sessions, last_turn_.touches);
  turn_.touches.sessions.push_back(session);
  want_turn();
}

session_client* session_core::holder_of(session_id session) const {
  const auto found = holders_.find(session);
  return found == holders_.end() ? nullptr : found->second;
}

void session_core::on(const role::tree::session_reply& reply) {
  const bool created = reply.error == error_code::ok;
  if (auto* const client = take_handshake(reply.sequence))
    return created ? grant(*client, reply) : listener_.handshake_done(*client, reply);
  // No client will ever learn the password.
  if (created && !holder_of(reply.session)) write_own(reply.session, close_session_op{});
}

void session_core::on(const role::session::resumed& message) {
  if (message.is_notice) {
    const auto pending = handshakes_.find(message.sequence);
    auto* const client = pending == handshakes_.end() ? nullptr : find(pending->second.client);
    if (client) listener_.resume_verified(*client);
    return;
  }
  if (const auto check = remote_checks_.extract(message.sequence))
    return check.mapped()(message.ok);
  if (!message.ok) return refuse_resume(message.sequence);
  if (auto* const client = take_handshake(message.sequence)) {
    grant(*client, {message.sequence, zxid{}, error_code::ok, message.session, message.timeout,
                    message.password});
  }
}

void session_core::on(const role::session::moved& message) {
  if (auto* const client = holder_of(message.session)) evict(*client);
}

void session_core::on(const role::tree::session_ended& event) {
  // The session component may have accepted a resume before it learned of the end. That answer
  // takes another path than this event, and must find no handshake.
  for (auto next = resuming_.lower_bound({event.session, 0});
       next != resuming_.end() && next->first == event.session;
       next = resuming_.lower_bound({event.session, 0}))
    refuse_resume(next->second);
  if (auto* const client = holder_of(event.session)) {
    release(*client, event.session);
    listener_.session_ended(*client, event);
  }
}

// ------------------------------------------------------------------ requests

std::uint64_t session_core::write(session_client& client, session_id session, identities caller,
                                  std::uint64_t request_id, write_op&& op,
                                  std::size_t parameter_bytes) {
  const auto ticket = next_number();
  const auto known = std::holds_alternative<decide_op>(op)
                         ? write_cost{0, bounded_write_bytes(parameter_bytes)}
                         : cost_of(op);
  const auto cost = client.expected(known);
  write_request request{origin_of(ticket), session,       std::move(caller),
                        request_id,        std::move(op), client.since_};
  request.required_session = client.required_session_;
  if (client.has_backlog()) {
    client.backlog_.push(session_client::queued_write{std::move(request), known});
  } else if (window_.fits_express(client.in_flight_, cost)) {
    submit(client, std::move(request), known, write_window::pool::express);
  } else if (rotation_.empty() && window_.has_bulk_room() && window_.fits_bulk_bytes(cost)) {
    submit(client, std::move(request), known, write_window::pool::bulk);
  } else {
    // A recipe shares its own turns among its callers.
    rotation_.add(client, known.weight == 0 ? std::string{} : charged_client(request.who));
    client.backlog_.push(session_client::queued_write{std::move(request), known});
  }
  return ticket;
}

void session_core::submit(session_client& client, write_request&& request, write_cost known,
                          write_window::pool pool) {
  const auto sequence = next_number();
  const auto cost = client.expected(known);
  routes_.emplace(sequence, write_route{client.id_, request.origin.sequence, cost, known.bytes,
                                        pool, std::holds_alternative<decide_op>(request.op)});
  window_.occupy(pool, cost);
  client.in_flight_ += cost.weight;
  client.read_after_ = sequence;
  request.origin = origin_of(sequence);
  expect_as_many(turn_.writes.requests, last_turn_.writes);
  turn_.writes.requests.push_back(std::move(request));
  want_turn();
}

role::tree::read_request& session_core::read(session_client& client, session_id session,
                                             const identities& caller, std::uint64_t barrier) {
  role::tree::read_request* request = nullptr;
  if (client.has_backlog()) {
    // The write before this read will get a higher number than the barrier has.
    client.backlog_.push(role::tree::read_request{});
    request = &std::get<role::tree::read_request>(*(client.backlog_.end() - 1));
  } else {
    request = &next_read();
    // Later reads wait for the barrier too, so that the replies stay in order.
    request->after = client.read_after_ = std::max(client.read_after_, barrier);
  }
  request->sequence = next_number();
  request->connection = client.id_;
  request->session = session;
  request->who = caller;
  return *request;
}

role::tree::read_request& session_core::next_read() {
  want_turn();
  expect_as_many(turn_.reads.requests, last_turn_.reads);
  return turn_.reads.requests.emplace_back();
}

std::uint64_t session_core::write_own(session_id session, write_op&& op) {
  const auto sequence = next_number();
  turn_.writes.requests.push_back({origin_of(sequence), session, nullptr, 0, std::move(op)});
  want_turn();
  return sequence;
}

void session_core::sync(std::function<void(bool)> done) {
  if (!server_.serving) return done(false);
  if (unsent_sync_ == 0) unsent_sync_ = write_own({}, sync_op{"/"});
  syncs_[unsent_sync_].push_back(std::move(done));
}

void session_core::abort_syncs() {
  while (!syncs_.empty())
    finish_sync(syncs_.begin()->first, false);
}

void session_core::finish_sync(std::uint64_t sequence, bool succeeded) {
  const auto entry = syncs_.extract(sequence);
  if (entry.empty()) return;
  for (const auto& done : entry.mapped())
    done(succeeded);
}

void session_core::read_own(role::tree::read_request&& request) {
  next_read() = std::move(request);
}

session_core::addressee session_core::on(const role::tree::write_reply& reply) {
  const auto found = routes_.find(reply.sequence);
  if (found == routes_.end()) {
    finish_sync(reply.sequence,
                reply.results.empty() || reply.results.front().error == error_code::ok);
    return {};
  }
  const auto route = found->second;
  routes_.erase(found);
  window_.release(route.pool, route.cost, route.client, reply.zxid);
  if (admission_due()) want_turn();
  auto* const client = find(route.client);
  if (!client) return {nullptr, route.ticket};
  TROUPE_CHECK(client->in_flight_ >= route.cost.weight, "a client's writes in flight are counted");
  client->in_flight_ -= route.cost.weight;
  if (client->read_after_ == reply.sequence) client->read_after_ = 0;
  if (route.is_decision) {
    window_.shrink();  // The next decision may cost far more than its estimate.
    client->decisions_.learn(route.parameter_bytes, reply.results);
  }
  return {client, route.ticket};
}

// ----------------------------------------------------------------- admission

void session_core::admit_backlog() {
  for (++admission_round_; admission_due();) {
    auto& client = *rotation_.front().client;
    // A gateway stops reading a connection with a long backlog, and so misses its pings.
    if (std::exchange(rotation_.front().round, admission_round_) != admission_round_ &&
        client.sessions_.size() == 1)
      touch(*client.sessions_.begin());
    client.credit_ += credit_per_turn;
    spend_credit(client);
    rotation_.end_turn(client.has_backlog());
    if (client.has_backlog()) continue;
    client.credit_ = 0;
    client.backlog_.release();
  }
}

bool session_core::waits_for_bytes(const session_client& client) const noexcept {
  const auto* const next = std::get_if<session_client::queued_write>(&client.backlog_.front());
  TROUPE_CHECK(next != nullptr, "a backlog begins with a write");
  const auto cost = client.expected(next->known);
  return cost.weight <= client.credit_ + credit_per_turn && !window_.fits_bulk_bytes(cost);
}

void session_core::spend_credit(session_client& client) {
  TROUPE_CHECK(client.has_backlog(), "only a client with a backlog takes turns");
  for (; client.has_backlog(); client.backlog_.pop()) {
    auto& next = client.backlog_.front();
    if (auto* const request = std::get_if<role::tree::read_request>(&next)) {
      TROUPE_CHECK(client.read_after_ != 0, "a queued read follows a write of its client");
      request->after = client.read_after_;
      next_read() = std::move(*request);
      continue;
    }
    auto& queued = std::get<session_client::queued_write>(next);
    const auto cost = client.expected(queued.known);
    if (cost.weight > client.credit_) return;
    if (!window_.fits_bulk_bytes(cost)) {
      client.credit_ = cost.weight;  // More would pile up from turn to turn.
      return;
    }
    client.credit_ -= cost.weight;
    submit(client, std::move(queued.request), queued.known, write_window::pool::bulk);
  }
}

std::size_t session_core::drop_backlog(session_client& client) {
  if (!client.has_backlog()) return 0;
  rotation_.remove(client);
  client.credit_ = 0;
  return std::exchange(client.backlog_, {}).size();
}

void session_core::restart(session_client& client) {
  drop_backlog(client);
  client.read_after_ = 0;
}

// -------------------------------------------------------------------- server

void session_core::on(const role::broadcast::serving_changed& message) {
  server_ = message;
  applied_ = std::max(applied_, message.applied);
  // Without a session there is no event that this could overtake.
  if (holders_.empty()) delivered_ = std::max(delivered_, message.applied);
  if (message.replaced) forget_writes_in_flight();
  if (admission_due()) want_turn();
}

/// Some of the writes may still be answered, so their routes stay until the next replacement.
void session_core::forget_writes_in_flight() {
  absl::erase_if(routes_, [](const auto& entry) { return entry.second.cost.weight == 0; });
  for (auto& [sequence, route] : routes_)
    route.cost = {};
  for (const auto& [id, client] : clients_)
    client->in_flight_ = 0;
  window_ = {};
  rotation_.clear();
  abort_syncs();
}

void session_core::delivered_through(zxid applied) noexcept {
  delivered_ = std::max(delivered_, applied);
  applied_ = std::max(applied_, applied);
}

session_turn session_core::take_turn(monotonic_time now) {
  turn_.reads.lane = turn_.withdrawn.lane = lane_;
  turn_.writes.disk_bound = turn_.opens.disk_bound = hint_.disk_bound(now);
  turn_.readers_wait = hint_.must_tell(now, !turn_.writes.requests.empty());
  turn_.admission_due = admission_due();
  note_length(last_turn_.reads, turn_.reads.requests);
  note_length(last_turn_.writes, turn_.writes.requests);
  note_length(last_turn_.touches, turn_.touches.sessions);
  turn_pending_ = false;
  unsent_sync_ = 0;
  return std::exchange(turn_, {});
}

}  // namespace troupe::gateways
