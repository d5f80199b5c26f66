/// The options of `peer.tcp` and what follows from them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/membership.hpp>
#include <troupe/base/quorum.hpp>
#include <troupe/sdk/declarations.hpp>
#include <troupe/sdk/options.hpp>

namespace troupe::peer {

/// No other host can reach a simulated network, so its links need no protection.
enum class network : std::uint8_t { real, simulated };

std::vector<sdk::option_spec> options();

/// What is wrong with them for every server, and what for this one.
std::vector<sdk::option_problem> problems_of(const sdk::option_values& values, network on);
std::vector<sdk::option_problem> problems_for(const sdk::option_values& values, server_id self);
/// The host of this server's entry in `members`.
std::string own_host(const sdk::option_values& values, server_id self);

/// Who votes, and how much it counts.
quorum_system voters_of(const sdk::option_values& values);
member_list member_list_of(const sdk::option_values& values);
/// Members that do not vote, by id.
std::vector<server_id> observers_of(const sdk::option_values& values);
/// Where to listen: as the options say, or on the own member's port. If all members have loopback
/// addresses, it listens on its own; otherwise on all addresses.
sdk::address listen_address(const sdk::option_values& values, server_id self);

/// The three ways to allow links beyond loopback.
inline constexpr const char* protection_advice =
    "give all members the same secret_file, or mutual TLS (tls: required, tls_client_certificates: "
    "required), or set trusted_network: true if only the members can reach the peer ports. A "
    "running ensemble without a secret upgrades with trusted_network; see "
    "docs/operate/peers.md#security";

sdk::declarations declare(const sdk::option_values& values, server_id self);

}  // namespace troupe::peer
