#include "actors/gateway/rpc/codec/credentials.hpp"

#include <string>

#include <troupe/base/text.hpp>

#include "actors/gateway/rpc/codec/values.hpp"
#include "actors/gateway/sessions/logins.hpp"

namespace troupe::rpc::codec {
namespace {

gateways::credential decode_credential(api::Credential::Reader credential) {
  return {text_of(credential.getScheme()), std::string{view_of(credential.getSecret())}};
}

}  // namespace

bool needs_sync(const link_context& link, api::Credential::Reader credential) {
  // A connection that is turned away has no leader to ask.
  return link.waiting_for.empty() &&
         gateways::needs_sync(decode_credential(credential), link.live().access());
}

bool needs_sync(const link_context& link, capnp::List<api::Credential>::Reader credentials) {
  for (const auto credential : credentials)
    if (needs_sync(link, credential)) return true;
  return false;
}

kj::Promise<void> sync_for_login(const link_context& link) {
  auto pair = kj::newPromiseAndFulfiller<void>();
  link.live().sync(
      [to = std::make_shared<decltype(pair.fulfiller)>(kj::mv(pair.fulfiller))](bool succeeded) {
        if (succeeded) return (*to)->fulfill();
        (*to)->reject({kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
                       kj::heapString(gateways::unconfirmed_token)});
      });
  return kj::mv(pair.promise);
}

std::optional<problem> take_credential(const link_context& link, api::Credential::Reader credential,
                                       identity_set& caller, session_id session) {
  const auto& policy = link.live().access();
  const auto presented = decode_credential(credential);
  const auto outcome = gateways::log_in(caller, presented, policy, link.limits->super_digest);
  const bool accepted = outcome == identity_set::outcome::accepted;
  if (accepted) gateways::add_derived_identities(caller, policy, link.limits->logins);
  if (const auto& audit = link.limits->audit)
    audit->credential(audit_protocol::native, caller.current(), session, presented.method(),
                      accepted);
  if (accepted) return std::nullopt;
  auto error = as_problem(error_code::auth_failed);
  if (outcome == identity_set::outcome::too_many) {
    error.text = formatted("a session can have at most {} identities, with {} bytes in total; send "
                           "fewer or shorter credentials",
                           identity_set::most, identity_set::most_bytes);
  } else {
    error.text = presented.has_token()
                     ? gateways::invalid_token
                     : "unknown authentication scheme, or x509 without a client certificate; use "
                       "\"digest\" or \"token\"";
  }
  return error;
}

}  // namespace troupe::rpc::codec
