#include "client/pool/jobs/renewed_session.hpp"

#include <algorithm>
#include <future>

#include <troupe/base/text.hpp>
#include <troupe/client/blocking_session.hpp>
#include <troupe/client/send_call.hpp>

namespace troupe::tasks::detail {
namespace {

using client::fault;

/// Only rejected credentials lose a session before it has opened.
bool has_rejected_login(const blocking_client& through) {
  return through.state() == client::session_state::lost && through.id().value == 0;
}

call_result<blob> send_until(client::blocking_session& through, const encoded_call& request,
                             wait_clock::time_point deadline) {
  std::promise<call_result<blob>> answer;
  auto answered = answer.get_future();
  std::optional<kj::Promise<void>> pending;  // Only the session's thread may touch it.
  through.call([&](client::session& session) {
    pending = client::send_call(session, request)
                  .then([&](call_result<blob>&& reply) { answer.set_value(std::move(reply)); })
                  .eagerlyEvaluate(nullptr);
  });
  const bool is_answered = answered.wait_until(deadline) == std::future_status::ready;
  const auto last_failure = through.call([&](client::session& session) {
    pending.reset();
    return session.state() == client::session_state::connected ? "" : session.last_failure();
  });
  if (is_answered) return answered.get();
  return error_of(fault::no_answer, last_failure.empty()
                                        ? "the connected member is slow, or has no quorum"
                                        : last_failure);
}

}  // namespace

std::optional<call_error> renewed_session::connect(call_deadline deadline) {
  const auto until = deadline.value_or(wait_clock::now() + settings_.session_timeout);
  for (;;) {
    const auto [session, state] = current();
    if (!session) return closed_error();
    if (state == client::session_state::connected) return std::nullopt;
    const auto left = std::chrono::ceil<milliseconds>(until - wait_clock::now());
    std::string reason;
    if (session->session().wait_until_connected(std::max(left, milliseconds{1}), &reason))
      return std::nullopt;
    if (has_rejected_login(*session)) return error_of(fault::auth_failed, reason);
    const bool is_lost = session->state() == client::session_state::lost;
    if (is_closed_ || (is_lost && wait_clock::now() < until)) continue;
    return error_of(fault::connection_lost,
                    formatted("the request was not sent, because no member has accepted a session "
                              "({}); check the servers with `troupe doctor`",
                              reason));
  }
}

call_result<blob> renewed_session::send(const encoded_call& request, call_deadline deadline) {
  const auto [session, state] = current();
  if (!session) return closed_error();
  // A session that has never opened has no timeout that would end the call.
  if (!deadline && state == client::session_state::connecting) {
    if (auto unsent = connect({})) return *std::move(unsent);
  }
  const auto send_now = [&](client::session& inner) { return client::send_call(inner, request); };
  auto reply = deadline ? send_until(session->session(), request, *deadline)
                        : session->session().call(send_now);
  if (!reply && has_rejected_login(*session))
    return error_of(fault::auth_failed, reply.error().message);
  return reply;
}

void renewed_session::close() {
  const std::lock_guard lock{mutex_};
  if (!is_closed_.exchange(true) && session_) session_->close();
}

std::pair<std::shared_ptr<blocking_client>, client::session_state> renewed_session::current() {
  const std::lock_guard lock{mutex_};
  using client::session_state;
  if (is_closed_) return {nullptr, session_state::closed};
  const auto state = session_ ? session_->state() : session_state::lost;
  if (state != session_state::lost) return {session_, state};
  session_ = std::make_shared<blocking_client>(settings_);
  return {session_, session_state::connecting};
}

}  // namespace troupe::tasks::detail
