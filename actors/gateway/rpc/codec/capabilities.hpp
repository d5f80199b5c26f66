/// The objects that native clients call.
#pragma once

#include <memory>

#include <capnp/capability.h>
#include <capnp/rpc.capnp.h>

#include "actors/gateway/rpc/codec/link_context.hpp"

namespace troupe::rpc::codec {

/// What a connection begins with: a Coordination.
capnp::Capability::Client new_coordination(std::shared_ptr<link_context> link);

/// Whether `message` calls `Coordination.hello` or `Coordination.reload`.
bool needs_no_leader(capnp::rpc::Message::Reader message);

}  // namespace troupe::rpc::codec
