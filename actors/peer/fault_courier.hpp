/// Takes the notice of a plugin's fault to the other members while the reactor is stuck or dead.
#pragma once

#include <map>
#include <vector>

#include <troupe/sdk/fault_board.hpp>
#include <troupe/sdk/options.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "actors/peer/link/handshake.hpp"

namespace troupe::peer {

/// A `fault_board::courier`. It opens a connection of its own to each member, with blocking system
/// calls instead of ports, and passes the notice in a probe. That handshake authenticates both ends
/// as the handshake of a link does.
struct fault_courier {
  identity own;
  std::map<server_id, std::vector<sdk::address>>
      members;  ///< The others' addresses, to try in order.
  sdk::tls_mode tls_mode = sdk::tls_mode::off;
  tls::shared_context tls_context;  ///< Null without TLS.

  /// Resolving a host name can exceed the timeout.
  std::vector<server_id> operator()(const sdk::fault_notice& notice, nanoseconds timeout) const;
};

}  // namespace troupe::peer
