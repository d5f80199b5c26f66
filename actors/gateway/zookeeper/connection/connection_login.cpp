// The outcome of logins, and the rejection of clients that have not logged in.
#include <utility>

#include "actors/gateway/zookeeper/connection/connection.hpp"

namespace troupe::zk {

/// Every login ends here: `reply.op` is `auth` or `sasl`. If `error` is empty, the identity has been
/// added. Otherwise the connection closes after the reply.
void connection::finish_login(slot&& reply, std::string_view error) {
  if (error.empty()) {
    apply_login_policy();
    host_.identities_changed(*this);
  } else {
    ++counters_.auth_failures;
    const bool required = reply.op == opcode::sasl && limits_.logins.require_authentication;
    reply.refusal = required ? error_code::session_closed_require_auth : error_code::auth_failed;
    reply.closes = true;
    last_words_ = error;
  }
  expect(std::move(reply));
}

void connection::apply_login_policy() {
  limits_.logins.grant_super(identities_);
  admitted_ = limits_.logins.admits(identities_);
}

void connection::reject_unauthenticated(slot&& reply, monotonic_time now) {
  ++counters_.auth_failures;
  reply.refusal = error_code::session_closed_require_auth;
  reply.closes = true;
  last_words_ = authentication_required;
  expect(std::move(reply));
  answer_own(now);
}

}  // namespace troupe::zk
