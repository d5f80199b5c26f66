/// Explains why the leader has refused a batch of `troupe undo`.
#pragma once

#include <string_view>

#include "actors/gateway/rpc/codec/values.hpp"

namespace troupe::rpc::codec {

/// `top` is the path of the subtree.
void put_revert_error(api::Error::Builder into, const write_result& refused, std::string_view top);

}  // namespace troupe::rpc::codec
