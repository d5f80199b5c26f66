/// The variant of `peer.tcp` for the simulator.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace troupe {

/// No real host can reach a simulated network, so this type needs neither a secret nor
/// `trusted_network`. It is defined beside the other built-in types.
sdk::component_type simulated_peer_type();

}  // namespace troupe
