/// Logins on the native port.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include <coordination.capnp.h>

#include <troupe/base/identity_set.hpp>

#include "actors/gateway/rpc/codec/link_context.hpp"

namespace troupe::rpc::codec {

/// Whether the server must catch up with the leader before it judges the credentials.
bool needs_sync(const link_context& link, api::Credential::Reader credential);
bool needs_sync(const link_context& link, capnp::List<api::Credential>::Reader credentials);

/// Fails as a lost connection does if no leader answers, so that the client tries another member.
kj::Promise<void> sync_for_login(const link_context& link);

/// Calls `next` when the server can judge `credentials`. That is at once unless a token is unknown.
template <class Credentials, class Next>
kj::Promise<void> when_verifiable(const link_context& link, Credentials credentials, Next next) {
  return needs_sync(link, credentials) ? sync_for_login(link).then(std::move(next)) : next();
}

/// Adds the credential's identities to `caller` and audits the login, or returns the error.
std::optional<problem> take_credential(const link_context& link, api::Credential::Reader credential,
                                       identity_set& caller, session_id session = {});

}  // namespace troupe::rpc::codec
