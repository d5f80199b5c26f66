/// Messages about calls of recipes, to and from bytes.
#pragma once

#include <optional>

#include <troupe/base/time.hpp>

#include "actors/gateway/rpc/router/recipe_messages.hpp"

namespace troupe::rpc::codec {

blob encode(const recipe_message& message);
/// Nothing if the bytes are no such message, or one of a kind that is not known here.
std::optional<recipe_message> decode(const blob& bytes);

/// The parameters of a call whose client waits so long already. A recipe that reads them by
/// `sdk::read_params` finds what is left of the time for which the call may wait.
blob with_wait(const blob& params, milliseconds waited);

}  // namespace troupe::rpc::codec
