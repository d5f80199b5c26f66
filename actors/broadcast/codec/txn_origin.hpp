/// Reads the origin and the member list from an encoded transaction.
#pragma once

#include <optional>
#include <string>

#include <troupe/base/blob.hpp>
#include <troupe/base/ids.hpp>

namespace troupe::broadcast::codec {

/// The origin in a transaction's envelope (schemas/txn.capnp); none if `body` is not one, which the
/// tree will find out.
origin origin_of(const blob& body);

/// Returns the members that the transaction stores in `/zookeeper/config`, if it does.
std::optional<std::string> members_in(const blob& body);

}  // namespace troupe::broadcast::codec
