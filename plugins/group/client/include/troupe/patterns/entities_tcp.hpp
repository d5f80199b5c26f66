/// The network of entities over TCP (docs/use/embedding.md). Link `Troupe::entities_tcp`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include <caf/fwd.hpp>

#include <troupe/patterns/entities.hpp>

namespace troupe::groups {

struct tcp_settings {
  /// States that only trusted programs can reach the port. Members neither authenticate each other
  /// nor encrypt their messages, so a member needs this to listen beyond loopback.
  bool trusted_network = false;
};

/// Returns the network for one member of one group. The member listens at the address of `host`,
/// and the others connect to `host:port`. With "0.0.0.0" or "::", it listens at all addresses, and
/// the others connect to this machine's name. With port 0, the system chooses a port.
///
/// Names are resolved for each connection. An attempt to connect to an address ends after 5
/// seconds, and a connection ends when its host has not responded for 10 seconds.
/// @throws std::invalid_argument if `host` is empty, if it is neither "localhost" nor a loopback
///         address and `trusted_network` is not set, or if `system` has no `caf::io::middleman`.
std::shared_ptr<network> tcp(caf::actor_system& system, std::string host, std::uint16_t port,
                             tcp_settings settings = {});

/// Returns a network that only connects, for `spawn_entity_client`.
/// @throws std::invalid_argument if `system` has no `caf::io::middleman`.
std::shared_ptr<network> tcp(caf::actor_system& system);

}  // namespace troupe::groups
