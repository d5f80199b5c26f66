/// The component types of simulated servers.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace troupe::testing {

/// Adds the built-in types. No real host can reach the simulated network, so `peer.tcp` needs
/// neither a secret nor `trusted_network` here.
void register_simulated_types(sdk::catalog& types);

}  // namespace troupe::testing
