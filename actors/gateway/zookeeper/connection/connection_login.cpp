// Auth packets, SASL steps, and the rejection of clients that have not logged in.
#include <utility>

#include <troupe/base/check.hpp>

#include "actors/gateway/zookeeper/connection/connection.hpp"

namespace troupe::zk {
namespace {

constexpr std::string_view not_authenticated = "authentication failed";
constexpr std::string_view too_many_identities =
    "authentication failed: a connection has at most 64 identities with 16384 bytes in total; add "
    "fewer credentials to one connection";
static_assert(identity_set::most == 64 && identity_set::most_bytes == 16384,
              "update the numbers in too_many_identities");

}  // namespace

void connection::authenticate(slot&& reply, jute_reader& in) {
  auto request = decode_auth(in);
  if (!request) return close("an auth packet is malformed; check the client's library");
  gateways::credential presented{request->scheme.value_or(""), std::move(request->data)};
  if (!gateways::needs_sync(presented, host_.access())) return log_in(std::move(reply), presented);
  // A client never retries after AUTH_FAILED, so that answer needs the leader's policy.
  if (read_only()) return close(gateways::unconfirmed_token);
  reply.more = std::make_unique<details>();
  reply.more->presented = std::move(presented);
  login_step_ = std::make_unique<slot>(std::move(reply));
  host_.sync_for_login(*this);
}

void connection::login_synced(bool succeeded, monotonic_time now) {
  if (phase_ != phase::serving) return;
  if (!succeeded) return close(gateways::unconfirmed_token);
  TROUPE_CHECK(login_step_ != nullptr, "the host answers each sync once");
  auto reply = std::move(*std::exchange(login_step_, nullptr));
  last_heard_ = now;  // The client could not be heard while it waited.
  const auto waiting = std::move(reply.more);
  log_in(std::move(reply), waiting->presented);
  answer_own(now);
}

void connection::log_in(slot&& reply, const gateways::credential& presented) {
  const auto outcome =
      gateways::log_in(identities_, presented, host_.access(), limits_.super_digest);
  if (auto* const audit = limits_.audit) {
    audit->credential(audit_protocol::zookeeper, who(), session_, presented.method(),
                      outcome == identity_set::outcome::accepted);
  }
  if (outcome == identity_set::outcome::accepted) return finish_login(std::move(reply), {});
  if (outcome == identity_set::outcome::too_many)
    return finish_login(std::move(reply), too_many_identities);
  finish_login(std::move(reply),
               presented.has_token() ? gateways::invalid_token : not_authenticated);
}

void connection::start_sasl_step(slot&& reply, jute_reader& in) {
  // A Kerberos ticket from Active Directory has at most this size.
  constexpr std::size_t max_token_bytes = 64 * 1024;
  if (!limits_.offers_sasl) {
    return finish_login(std::move(reply),
                        "the client asked for SASL, but neither sasl_users_file nor sasl_keytab is "
                        "set; set one of them, or disable SASL in the client");
  }
  const auto token = in.buffer().value_or(std::string_view{});
  if (!in.ok() || token.size() > max_token_bytes)
    return finish_login(
        std::move(reply),
        "a SASL token is malformed or larger than 64 KiB; check the client's SASL configuration");
  login_step_ = std::make_unique<slot>(std::move(reply));
  host_.sasl_step(*this, token);
}

void connection::sasl_done(const sasl_result& outcome, monotonic_time now) {
  if (phase_ != phase::serving) return;
  TROUPE_CHECK(login_step_ != nullptr, "the host answers each SASL step once");
  auto reply = std::move(*std::exchange(login_step_, nullptr));
  last_heard_ = now;  // The client could not be heard while it waited.
  if (!outcome.error.empty()) {
    finish_login(std::move(reply), "SASL login failed: " + outcome.error);
  } else if (!outcome.user.empty() && !identities_.add({"sasl", outcome.user})) {
    finish_login(std::move(reply), "SASL login failed: the connection has too many identities; add "
                                   "fewer credentials to one connection");
  } else {
    reply.more = std::make_unique<details>();
    reply.more->token = outcome.token;
    outcome.user.empty() ? expect(std::move(reply)) : finish_login(std::move(reply), {});
  }
  answer_own(now);
}

/// Every login ends here: `reply.op` is `auth` or `sasl`. If `error` is empty, the identity has
/// been added. Otherwise the connection closes after the reply.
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
  if (limits_.audit && reply.op == opcode::sasl)
    limits_.audit->login(audit_protocol::zookeeper, who(), session_, "sasl", error.empty());
  expect(std::move(reply));
}

void connection::defer_resume(connect_request request) {
  TROUPE_CHECK(claim_ == claim::held && !session_, "only the first packet resumes a session");
  claim_ = claim::awaits_login;
  deferred_resume_ = std::make_unique<connect_request>(std::move(request));
}

connect_request connection::begin_resume() {
  TROUPE_CHECK(claim_ == claim::awaits_login && may_renew(), "a deferred resume follows a login");
  claim_ = claim::resuming;
  return std::move(*std::exchange(deferred_resume_, nullptr));
}

void connection::resumed(milliseconds timeout, monotonic_time now) {
  TROUPE_CHECK(claim_ == claim::resuming, "the host answers each resume once");
  claim_ = claim::held;
  last_heard_ = now;  // The client could not be heard while it waited.
  // Only another handshake can tell the client that it must ping more often.
  if (timeout < timeout_) close("the leader has shortened the session's timeout");
}

void connection::apply_login_policy() {
  gateways::add_derived_identities(identities_, host_.access(), limits_.logins);
  admitted_ = limits_.logins.admits(identities_);
}

void connection::reject_unauthenticated(slot&& reply, monotonic_time now) {
  ++counters_.auth_failures;
  if (limits_.audit) limits_.audit->login_missing(audit_protocol::zookeeper, who(), session_);
  reply.refusal = error_code::session_closed_require_auth;
  reply.closes = true;
  last_words_ = authentication_required;
  expect(std::move(reply));
  answer_own(now);
}

}  // namespace troupe::zk
