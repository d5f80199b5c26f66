/// The calls `Session.backup` and `Session.history`, and the capability that they return.
#pragma once

#include <cstdint>
#include <memory>

#include <coordination.capnp.h>

#include "actors/gateway/rpc/codec/link_context.hpp"

namespace troupe::rpc::codec {

/// `session` is the desk's number of the caller.
kj::Promise<void>
open_backup(const std::shared_ptr<link_context>& link, std::uint64_t session,
            capnp::CallContext<api::Session::BackupParams, api::Session::BackupResults> context);
kj::Promise<void>
open_history(const std::shared_ptr<link_context>& link, std::uint64_t session,
             capnp::CallContext<api::Session::HistoryParams, api::Session::HistoryResults> context);

}  // namespace troupe::rpc::codec
