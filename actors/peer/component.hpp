/// The peer room's component types.
#pragma once

#include <troupe/sdk/component_type.hpp>

#include "actors/peer/settings.hpp"

namespace troupe::peer {

/// `peer.tcp`: links to the other servers over TCP.
sdk::component_type tcp_type(network on = network::real);

}  // namespace troupe::peer
