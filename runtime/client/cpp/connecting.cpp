// How a native session gets connections, and loses them.
#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <kj/debug.h>

#include <troupe/sdk/leader_wait.hpp>
#include <troupe/sdk/sockets.hpp>

#include "runtime/client/cpp/address_advice.hpp"
#include "runtime/client/cpp/core/watch_parts.hpp"
#include "runtime/client/cpp/login.hpp"
#include "runtime/client/cpp/no_session.hpp"
#include "runtime/client/cpp/state_machine.hpp"
#include "runtime/client/cpp/wrong_address.hpp"

namespace troupe::client {
namespace {

/// Of the paths in one operation that sets watches again.
constexpr std::size_t most_watch_bytes = 64 * 1024;
/// An attempt to connect takes no longer than this part of the timeout.
constexpr int attempts_per_timeout = 3;
constexpr const char* ended_text =
    "the server reports that the session has ended; a new session is needed";

kj::Duration to_kj(nanoseconds length) { return length.count() * kj::NANOSECONDS; }

/// Why an attempt failed. Whoever takes a connection and then says nothing has no leader, or does
/// not know this protocol.
std::string reason_of(const kj::Exception& error, bool is_reached) {
  if (is_reached && error.getType() == kj::Exception::Type::OVERLOADED)
    return "the server accepts connections but does not answer: it may have no leader, or this may "
           "not be its native port";
  // Cap'n Proto reads the start of another protocol's response as the sizes of a message.
  // Version 0.9 then rejects the number of segments, and version 1 their total size.
  const std::string_view description{error.getDescription().cStr()};
  if (description.find("too many segments") != std::string_view::npos ||
      description.find("message exceeds size limit") != std::string_view::npos)
    return "the port answers in another protocol, such as HTTP";
  if (error.getDescription().startsWith("TLS: ")) return error.getDescription().cStr();
  return sdk::reason_of(error);
}

kj::Exception attempt_error(const std::string& text) {
  return {kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(text.c_str())};
}

/// Such a server answers only `hello`, and then closes the connection.
bool waits_for_leader(const codec::server_facts& facts) {
  return std::ranges::any_of(facts.all,
                             [](const auto& fact) { return fact.first == "waiting_for"; });
}

}  // namespace

/// They may leave meanwhile, and nobody enters.
template <class F>
void session_state_machine::tell_users(F&& tell) {
  for (auto* const one : std::set<connection_user*>{users_})
    if (users_.contains(one)) tell(*one);
}

void session_state_machine::enter(connection_user& who) {
  if (over()) return who.over(why_lost_);
  users_.insert(&who);
  if (state_ == session_state::connected) who.opened(*connection_);
}

template <class T>
void session_state_machine::bury(T&& remains) {
  tasks_.add(kj::evalLater([gone = kj::mv(remains)]() mutable { gone = nullptr; }));
}

/// Until the session is over.
kj::Promise<void> session_state_machine::keep_connected() {
  if (over()) return kj::READY_NOW;
  const auto pause = pause_.next(random_());
  return around_.timer.afterDelay(to_kj(pause))
      .then([this] {
        auto promise = kj::newPromiseAndFulfiller<void>();
        disconnected_ = kj::mv(promise.fulfiller);
        return attempt().then(
            [until_then = kj::mv(promise.promise)]() mutable { return kj::mv(until_then); },
            [this](kj::Exception&& error) {
              if (over()) return;
              why_lost_.text = reason_of(error, has_reached_server_);
              disconnect();
              report_wrong_addresses();
            });
      })
      .then([this] { return keep_connected(); });
}

/// The probe runs beside the next attempts, so it delays no failover.
void session_state_machine::probe_port(const std::string& server) {
  if (wanted_.id || !probed_ports_.try_emplace(server).second) return;
  tasks_.add(explain_port(around_, server, how_.tls).then([this, server](std::string&& text) {
    probed_ports_[server] = std::move(text);
    report_wrong_addresses();
  }));
}

/// Replaces the last failure if all addresses are wrong. The attempts continue.
void session_state_machine::report_wrong_addresses() {
  if (over() || wanted_.id || how_.servers.empty()) return;
  const auto explain = [this](const std::string& server) {
    const auto probed = probed_ports_.find(server);
    return probed == probed_ports_.end() ? explain_url(server) : probed->second;
  };
  for (const auto& server : how_.servers)
    if (explain(server).empty()) return;
  why_lost_.text = std::string{wrong_address_prefix} + explain(how_.servers.front());
}

kj::Promise<void> session_state_machine::attempt() {
  if (over()) return kj::READY_NOW;
  if (how_.servers.empty()) KJ_FAIL_REQUIRE("no servers to connect to (name one as host:port)");
  has_reached_server_ = false;
  auto opening =
      race_connections(around_, rotation_, how_.tls, wanted_.timeout,
                       [this](const std::string& server, kj::Own<kj::AsyncIoStream> stream) {
                         return send_hello(server, kj::mv(stream));
                       })
          .then([this](answering_server&& winner) { return open(kj::mv(winner)); });
  return around_.timer.timeoutAfter(to_kj(wanted_.timeout / attempts_per_timeout), kj::mv(opening));
}

kj::Promise<answering_server> session_state_machine::send_hello(const std::string& server,
                                                                kj::Own<kj::AsyncIoStream> stream) {
  if (over()) return why_over();  // since it began to connect
  const auto credentials = credentials_for(how_);
  if (!credentials) return attempt_error(credentials.error().message);
  has_reached_server_ = true;
  auto connection = codec::new_connection(kj::mv(stream), *this);
  auto facts = connection->hello(
      {.servers = {}, .credentials = *credentials, .diagnose = how_.diagnose,
       .client_name = how_.client_name});
  facts = facts.catch_([this, server](kj::Exception&& error) -> kj::Promise<codec::server_facts> {
    if (!error.getDescription().startsWith("TLS: ")) probe_port(server);
    return kj::mv(error);
  });
  return facts.then([this, server, credentials = *credentials, connection = kj::mv(connection)](
                        codec::server_facts&& said) mutable -> kj::Promise<answering_server> {
    if (!waits_for_leader(said))
      return answering_server{server, kj::mv(connection), std::move(said), std::move(credentials)};
    facts_ = std::move(said);  // Commands show what the server waits for.
    return attempt_error(sdk::leader_wait::reason);
  });
}

/// Only the winner of the race gets the session. A frozen server would otherwise take it over when
/// it continues.
kj::Promise<void> session_state_machine::open(answering_server winner) {
  if (over()) return kj::READY_NOW;  // since it began to connect
  server_ = std::move(winner.server);
  connection_ = kj::mv(winner.connection);
  facts_ = std::move(winner.facts);
  if (leader_tries_ > 0 && !facts_.leads && --leader_tries_ != 0)
    return attempt_error("the server is not the leader");
  const auto sent = now();
  return connection_->open(wanted_, winner.credentials)
      .then([this, sent](std::variant<codec::granted_session, problem>&& result) {
        if (const auto* granted = std::get_if<codec::granted_session>(&result))
          opened(*granted, sent);
        else
          refused(std::get<problem>(result));
      });
}

void session_state_machine::opened(const codec::granted_session& granted, monotonic_time sent) {
  if (!check_deadline() || connection_.get() == nullptr) return;  // meanwhile
  if (!wanted_.id && !how_.accepts_shorter_timeout) {
    // The unused session owns nothing, and expires.
    if (auto objection = timeout_objection(how_.session_timeout, granted.timeout))
      return lose({fault::bad_arguments, {}, 0, 0, *std::move(objection)});
  }
  wanted_.id = granted.id;
  wanted_.password = granted.password;
  wanted_.timeout = granted.timeout;
  // What the server has is not what this session has seen; but it has nothing older to show.
  events_seen_ = 0;
  leader_tries_ = 0;
  pause_.succeeded();
  liveness_.begins(granted.timeout, sent, now());
  tasks_.add(connection_->lost().then([this, of = connection_.get()] {
    if (connection_.get() == of) disconnect();
  }));
  time_ = watch_time().eagerlyEvaluate(nullptr);
  set_state(session_state::connected);
  for (auto& one : std::exchange(connected_wishes_, {}))
    one->fulfill();
  set_watches_again();
  recipes_->opened(*connection_, facts_.mounts);
  tell_users([this](connection_user& one) { one.opened(*connection_); });
  flush_later();
  close_if_idle();
}

void session_state_machine::refused(const problem& why) {
  if (why.what == fault::session_expired && why.text.empty())
    return lose({fault::session_expired, {}, 0, 0, ended_text});
  // Of a server that has not got so far another one may have; all else but this may pass.
  if (why.what == fault::session_expired || why.what == fault::auth_failed) return lose(why);
  const auto text = why.text.empty() ? std::string{to_string(to_error_code(why.what))} : why.text;
  kj::throwFatalException(attempt_error(text));
}

void session_state_machine::set_watches_again() {
  if (watches_.empty()) return;
  for (auto& part : in_parts(watches_.again(watches_seen_), most_watch_bytes)) {
    auto batch = std::make_shared<flight>();
    batch->batch.push_back({read_op{std::move(part)}, freshness::local()});
    batch->to.push_back(fulfiller{});
    batch->restores = true;
    ++restorations_;
    send(std::move(batch));
  }
}

/// The connection is lost, or given up. What was under way is settled, and the next attempt begins.
void session_state_machine::disconnect() {
  recipes_->disconnected();
  tell_users([](connection_user& one) { one.disconnected(); });
  if (connection_.get() != nullptr) bury(kj::mv(connection_));
  liveness_.disconnected();
  server_.clear();
  if (!over()) set_state(wanted_.id ? session_state::suspended : session_state::connecting);
  // Writes are answered, even if events that came before them were lost: they show nobody's
  // changes but their own.
  for (auto& one : std::exchange(held_, {})) {
    const bool all_writes =
        std::all_of(one.of->batch.begin(), one.of->batch.end(),
                    [](const auto& asked) { return std::holds_alternative<write_op>(asked.what); });
    if (all_writes) settle(one.of, std::move(one.answers));
  }
  // So are others: what they show is true, and in the next connection the events come first.
  for (auto& [events, one] : std::exchange(waits_for_events_, {}))
    one->fulfill();
  // Events that waited are as if they had not come: watches that fire once do so when they are set
  // again, and those that stay miss them, as they miss all until then.
  untold_.clear();
  watching_reads_.clear();
  wanted_.seen = seen();
  auto given_up = std::exchange(flights_, {});
  for (auto one = given_up.rbegin(); one != given_up.rend(); ++one)
    give_up(**one);
  if (disconnected_.get() != nullptr) disconnected_->fulfill();
}

void session_state_machine::lose(problem why) { finish(session_state::lost, std::move(why)); }

void session_state_machine::finish(session_state how, const problem& why) {
  if (over()) return;
  why_lost_ = why;
  set_state(how);
  disconnect();
  for (auto& one : std::exchange(queue_, {})) {
    if (one.to.get() == nullptr) continue;
    --count_;
    answer none;
    none.why = {fault::session_lost, {}, 0, 0, why.text};
    none.read.error = to_error_code(fault::session_lost);
    one.to->fulfill(std::move(none));
  }
  recipes_->end(why.text);
  tell_users([&](connection_user& one) { one.over(why); });
  users_.clear();
  for (auto& one : std::exchange(connected_wishes_, {}))
    one->reject(why_over());
  for (auto& one : std::exchange(close_wishes_, {}))
    one->fulfill({});
}

// --------------------------------------------------------------------- time

kj::Promise<void> session_state_machine::watch_time() {
  if (over()) return kj::READY_NOW;
  const auto length = std::clamp<nanoseconds>(liveness_.next() - now(), nanoseconds{0},
                                              suspend_meter::check_interval);
  // A little later than due is due for certain.
  return around_.timer.afterDelay(to_kj(length + std::chrono::milliseconds{1})).then([this] {
    look();
    return watch_time();
  });
}

void session_state_machine::look() {
  switch (liveness_.look(now())) {
  case liveness::advice::nothing:
    return;
  case liveness::advice::ping:
    return keep_alive();
  case liveness::advice::reconnect:
    if (!flights_.empty()) read_limit_.emplace(wanted_.timeout / 5).failed();
    return disconnect();
  case liveness::advice::lost:
    return lose(unconfirmed_);
  }
}

/// The loss gets a turn of its own. Its listener may destroy the promise whose callback asks here.
bool session_state_machine::check_deadline() {
  if (!is_overdue()) return !over();
  tasks_.add(kj::evalLater([this] { lose(unconfirmed_); }));
  return false;
}

void session_state_machine::keep_alive() {
  const auto sent = now();
  liveness_.said(sent);
  tasks_.add(connection_->keep_alive(false).then(
      [this, sent, of = connection_.get()] {
        if (connection_.get() == of) liveness_.answered(sent, now(), !flights_.empty());
      },
      [this, of = connection_.get()](kj::Exception&&) {
        if (connection_.get() == of) disconnect();
      }));
}

/// The session is gone, or goes on elsewhere: then it may be this client's own, older connection
/// that is still there for a server, and the session is resumed again.
void session_state_machine::ended(bool moved) {
  tasks_.add(kj::evalLater([this, moved, of = connection_.get()] {
    if (of == nullptr || connection_.get() != of) return;  // of a connection that was given up
    if (moved)
      disconnect();
    else if (!closing_)
      lose({fault::session_lost, {}, 0, 0, ended_text});
  }));
}

/// There may be recipes that only the leader's server runs.
void session_state_machine::look_for_leader() {
  if (facts_.leads || rotation_.address_count() < 2) return;
  tasks_.add(kj::evalLater([this, of = connection_.get()] {
    if (of == nullptr || connection_.get() != of || state_ != session_state::connected) return;
    leader_tries_ = rotation_.address_count();
    disconnect();
  }));
}

}  // namespace troupe::client
