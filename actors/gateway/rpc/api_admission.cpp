#include "actors/gateway/rpc/api_admission.hpp"

#include <troupe/base/check.hpp>
#include <troupe/base/identity_set.hpp>

#include "actors/gateway/sessions/access_change.hpp"
#include "actors/gateway/sessions/logins.hpp"

namespace troupe::rpc {

bool closes_own_session(const role::api::action& action) {
  const auto* write = std::get_if<role::api::write>(&action);
  return write && write->in_session && std::holds_alternative<close_session_op>(write->op);
}

api_admission::ticket::ticket(api_admission& owner, std::size_t bytes, identities caller)
    : owner_(&owner), bytes_(bytes), caller_(std::move(caller)) {
  ++owner.requests_;
  owner.bytes_ += bytes;
}

api_admission::ticket::~ticket() {
  if (!owner_) return;
  TROUPE_CHECK(owner_->requests_ > 0 && owner_->bytes_ >= bytes_, "a request is counted once");
  --owner_->requests_;
  owner_->bytes_ -= bytes_;
}

std::variant<api_admission::ticket, role::api::reply>
api_admission::admit(role::api::request& request, const access_policy& policy) {
  using role::api::reply;
  if (requests_ >= limits_.outstanding_operations) {
    return reply{0,
                 error_code::throttled,
                 "too many requests are in progress (max_outstanding_operations); retry later",
                 {{}, limits_.outstanding_operations, requests_ + 1}};
  }
  if (bytes_ + request.bytes > limits_.held_bytes / 2) {
    return reply{0,
                 error_code::throttled,
                 "this request and those in progress exceed half of max_held_bytes of "
                 "gateway.rpc; retry later, or send less",
                 {{}, limits_.held_bytes / 2, bytes_ + request.bytes}};
  }
  const auto known = gateways::http_caller(request.address, request.verified, request.digest,
                                           policy, limits_.logins, limits_.super_digest);
  if (!known)
    return reply{0, error_code::auth_failed, "the user name is too long; send a shorter one"};
  const auto& caller = known->current();
  if (policy.is_revoked(caller))
    return reply{0, error_code::auth_failed, gateways::to_string(gateways::access_loss::login)};
  // The HTTP gateway lists the mounts for itself. The native port shows them to any client too.
  const bool is_public = std::holds_alternative<role::api::list_mounts>(request.action);
  const bool is_admitted = limits_.logins.admits(*known);
  const bool needs_login = !is_public && !closes_own_session(request.action);
  if (needs_login && !is_admitted) {
    if (limits_.audit) limits_.audit->login_missing(audit_protocol::http, caller, {});
    return reply{0, error_code::auth_failed, authentication_required};
  }
  if (request.session && !(is_admitted && gateways::may_continue_session(caller, policy))) {
    if (needs_login)
      return reply{0, error_code::auth_failed, gateways::session_denial(caller, policy)};
    if (is_public) request.session.reset();  // Resuming would renew it.
  }
  return ticket{*this, request.bytes, caller};
}

}  // namespace troupe::rpc
