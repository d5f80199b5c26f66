#include "runtime/server/embed/session/local_transport.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/client/cpp/no_session.hpp"
#include "runtime/server/embed/engine.hpp"

namespace troupe::actor_api {

namespace coordinator = role::coordinator;

namespace {

/// No request of the actor has this id.
constexpr std::uint64_t close_token = 0;
constexpr milliseconds close_probe_interval{250};

}  // namespace

local_transport::local_transport(sdk::pinned_actor& self, sdk::ports& ports, options settings,
                                 listener& events)
    : self_(self), ports_(ports), options_(std::move(settings)), listener_(events),
      tree_(options_.gateway, options_.caller, events),
      recipes_(self, ports, options_.engine, options_.caller, events) {}

local_transport::~local_transport() { self_.demonitor(options_.gateway.pointer()->address()); }

caf::message_handler local_transport::start() {
  self_.monitor(caf::actor_cast<caf::actor>(options_.gateway.pointer()));
  options_.gateway.send(
      coordinator::attach{coordinator::client{caf::actor_cast<caf::strong_actor_ptr>(&self_)}});
  return {
      [this](role::recipe::answered& answer) {
        if (check_deadline()) recipes_.on_answer(answer);
      },
      [this](coordinator::read_done& answer) { tree_.on_answer(answer); },
      [this](coordinator::wrote& answer) { on_wrote(answer); },
      [this](coordinator::event& fired) {
        listener_.on_event({fired.kind, std::move(fired.path), fired.zxid});
      },
      [this](const coordinator::heartbeat_ack& ack) { on_heartbeat_ack(ack.sent); },
      [this](const coordinator::attached& answer) {
        client_number_ = answer.client;
        open();
      },
      [this](const coordinator::opened& answer) { on_opened(answer); },
      [this](const coordinator::session_ended& ended) { on_session_ended(ended.cause); },
      [this](const role::broadcast::inspection& ensemble) { on_quorum_probe(ensemble); },
  };
}

void local_transport::open() {
  options_.gateway.send(coordinator::open{client_number_, 0, options_.timeout});
}

void local_transport::on_opened(const coordinator::opened& answer) {
  if (is_closing_) return;
  if (answer.error == error_code::operation_timeout) return open();
  if (answer.error != error_code::ok) {
    const auto name = std::string{to_string(answer.error)};
    return lose(to_call_error(
        answer.error,
        formatted("no session was opened: {}; check the deployment's status and log, and retry",
                  name)));
  }
  if (const auto objection = client::timeout_objection(options_.timeout, answer.timeout))
    return lose(to_call_error(error_code::bad_arguments, *objection));
  session_ = answer.session;
  timeout_ = answer.timeout;
  confirmed_ = ports_.clock.now();
  // The answer may be late, so it does not show when the session's timeout began. A heartbeat does.
  if (options_.predicts_expiry) return check_liveness();
  begin_requests();
}

void local_transport::on_heartbeat_ack(monotonic_time sent) {
  if (!check_deadline()) return;
  confirmed_ = std::max(confirmed_, sent);
  if (!takes_requests_ && !is_closing_) begin_requests();
}

void local_transport::begin_requests() {
  takes_requests_ = true;
  tree_.on_opened(client_number_, session_);
  listener_.on_opened(session_, timeout_);
  recipes_.on_opened(session_);
}

void local_transport::submit(std::uint64_t id, tree_call&& request) {
  tree_.submit(id, std::move(request));
}

void local_transport::call(std::uint64_t id, encoded_call&& request) {
  if (lost_) return listener_.on_call_answer(id, *lost_);
  recipes_.call(id, std::move(request));
}

void local_transport::close() {
  is_closing_ = true;
  // The gateway closes a session that opens after the actor's end.
  if (!session_) return listener_.on_closed(std::nullopt);
  options_.gateway.send(
      coordinator::write{client_number_, close_token, session_, nullptr, close_session_op{}});
  probe_quorum();
}

void local_transport::probe_quorum() {
  quorum_probe_ = ports_.timers.after(close_probe_interval, [this] {
    const role::broadcast::asker reply_to{caf::actor_cast<caf::strong_actor_ptr>(&self_)};
    if (const auto engine = options_.engine.lock())
      engine->main_broadcast().send(role::broadcast::inspect{reply_to});
  });
}

void local_transport::on_quorum_probe(const role::broadcast::inspection& ensemble) {
  if (!quorum_probe_) return;
  if (!ensemble.lacks_quorum) return probe_quorum();
  lose(session_lost_error("this member has no quorum, so the session ends only when the ensemble "
                          "has a leader again"));
}

void local_transport::on_wrote(coordinator::wrote& answer) {
  if (answer.token != close_token) return tree_.on_answer(answer);
  if (lost_) return;
  heartbeat_.reset();
  quorum_probe_.reset();
  const auto error = answer.results.empty() ? error_code::ok : answer.results.front().error;
  if (error == error_code::ok || error == error_code::session_expired)
    return listener_.on_closed(std::nullopt);
  listener_.on_closed(to_call_error(error, {}));
}

void local_transport::on_session_ended(close_cause cause) {
  if (is_closing_) return;
  lose(to_call_error(error_code::session_expired,
                     cause == close_cause::client ? "the session is closed; open a new one"
                     : cause == close_cause::expired
                         ? "the session has expired; open a new one"
                         : "an administrator has closed the session; open a new one"));
}

void local_transport::on_down(const caf::actor_addr& source) {
  if (source == options_.gateway.pointer()->address())
    return lose(
        session_lost_error("the coordinator has ended; see the deployment's log for the reason"));
  recipes_.on_down(source);
}

bool local_transport::check_deadline() {
  if (options_.predicts_expiry && ports_.clock.now() - confirmed_ >= timeout_) {
    lose(session_lost_error(
        formatted("this member has had no leader, or was paused, for the session's timeout of {} "
                  "ms; check the deployment's log, and spawn a new session",
                  timeout_.count())));
  }
  return !lost_;
}

void local_transport::check_liveness() {
  const auto now = ports_.clock.now();
  if (!check_deadline()) return;
  const nanoseconds remaining = confirmed_ + timeout_ - now;
  coordinator::liveness{options_.gateway.pointer()}.send(
      coordinator::heartbeat{client_number_, session_, now});
  // Frequent heartbeats notice a new leader while the session can still be saved.
  const bool is_overdue = now - confirmed_ > timeout_ / 3;
  const auto interval = nanoseconds{timeout_} / (is_overdue ? 16 : 4);
  heartbeat_ = ports_.timers.after(std::min(remaining, interval), [this] { check_liveness(); });
}

void local_transport::lose(const call_error& reason) {
  if (lost_) return;
  lost_ = reason;
  quorum_probe_.reset();
  heartbeat_.reset();
  listener_.on_lost(reason);
  recipes_.fail_all(reason);
}

}  // namespace troupe::actor_api
