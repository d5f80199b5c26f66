/// The call `Coordination.reload`.
#pragma once

#include <memory>

#include <coordination.capnp.h>

#include "actors/gateway/rpc/codec/link_context.hpp"

namespace troupe::rpc::codec {

using reload_context =
    capnp::CallContext<api::Coordination::ReloadParams, api::Coordination::ReloadResults>;

/// `caller` has the identities of the connection and of the call's credentials.
kj::Promise<void> serve_reload(std::shared_ptr<link_context> link, const identities& caller,
                               reload_context context);

}  // namespace troupe::rpc::codec
