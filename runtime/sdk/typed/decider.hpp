/// What the parts of a typed recipe need from its actor.
#pragma once

#include <troupe/sdk/leader_task.hpp>

namespace troupe::sdk::typed {

using decider = leader_context;

/// The pause before work that has failed is tried again.
inline constexpr milliseconds retry_pause{200};

}  // namespace troupe::sdk::typed
