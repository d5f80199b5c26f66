#include "client/pool/jobs/renewed_session.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

namespace troupe::tasks::detail {
namespace {

using client::fault;

/// Only rejected credentials lose a remote session before it has opened.
bool has_rejected_login(client::blocking_transport& through) {
  return through.native() != nullptr && through.state() == client::session_state::lost &&
         through.id().value == 0;
}

}  // namespace

std::optional<call_error> renewed_session::connect(const call_limit& limit) {
  const auto* const remote = servers_.remote();
  const auto patience =
      remote != nullptr ? remote->session_timeout : client::settings{}.session_timeout;
  const auto until = limit.deadline.value_or(wait_clock::now() + patience);
  for (;;) {
    if (limit.stop.stop_requested())
      return error_of(fault::cancelled, "the request was not sent, because the call was stopped");
    const auto [session, state] = current();
    if (!session) return closed_error();
    if (state == client::session_state::connected) return std::nullopt;
    const auto left = std::chrono::ceil<milliseconds>(until - wait_clock::now());
    std::string reason;
    if (session->await_connection(std::max(left, milliseconds{1}), reason, limit.stop))
      return std::nullopt;
    if (has_rejected_login(*session)) return error_of(fault::auth_failed, reason);
    // An embedded server that refuses one session would refuse the next one at once.
    const bool is_lost = remote != nullptr && session->state() == client::session_state::lost;
    if (is_closed_ || limit.stop.stop_requested() || (is_lost && wait_clock::now() < until))
      continue;
    return error_of(fault::connection_lost,
                    formatted("the request was not sent, because no member has accepted a session "
                              "({}); check the servers with `troupe doctor`",
                              reason));
  }
}

call_result<blob> renewed_session::send(const encoded_call& request, const call_limit& limit) {
  const auto [session, state] = current();
  if (!session) return closed_error();
  // A session that has never opened has no timeout that would end the call.
  if (!limit.deadline && state == client::session_state::connecting) {
    if (auto unsent = connect(limit)) return *std::move(unsent);
  }
  auto reply = session->invoke(request, limit);
  if (!reply && has_rejected_login(*session))
    return error_of(fault::auth_failed, reply.error().message);
  return reply;
}

void renewed_session::close() {
  const std::lock_guard lock{mutex_};
  if (!is_closed_.exchange(true) && session_) session_->close();
}

std::pair<std::shared_ptr<client::blocking_transport>, client::session_state>
renewed_session::current() {
  const std::lock_guard lock{mutex_};
  using client::session_state;
  if (is_over()) return {nullptr, session_state::closed};
  const auto state = session_ ? session_->state() : session_state::lost;
  if (state != session_state::lost) return {session_, state};
  session_ = client::open_transport(servers_);
  return {session_, session_state::connecting};
}

}  // namespace troupe::tasks::detail
