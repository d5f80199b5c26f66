/// What two servers say to each other before there is a link.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/feature_level.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/roles/peer.hpp>

namespace troupe::peer {

using role::peer::channel;

/// Versions of the protocol on a link that this program speaks.
inline constexpr std::uint16_t least_version = 2, newest_version = 2;

inline constexpr std::size_t nonce_bytes = 32;

struct hello {
  std::uint16_t least_version = peer::least_version;
  std::uint16_t newest_version = peer::newest_version;
  server_id from, to;
  peer::channel channel = peer::channel::election;
  bool has_secret = false;
  std::uint64_t instance = 0;  ///< of the process: random, another one after every start
  std::string nonce;           ///< `nonce_bytes` random bytes
  /// The program's level, whatever its `max_level` or the level of its data is.
  feature_level level = program_level;
  history_info history = {};
  bool probe = false;  ///< The handshake makes no link.
  std::string fault = {};  ///< Of a probe: an encoded `sdk::fault_notice` of the sender, or empty.
  /// The dialer has a secret but also links without one, so `has_secret` is false. The acceptor's
  /// `has_secret` then decides whether the handshake uses it.
  bool offers_secret = false;
  bool operator==(const hello&) const = default;
};

enum class refusal_reason : std::uint8_t {
  version,         ///< No version in common, or a program below `min_level`.
  wrong_server,    ///< not the one who was meant
  not_a_member,    ///< of the same deployment
  same_id,         ///< two servers have one id
  wrong_secret,    ///< the proof does not hold
  secret_missing,  ///< one of the two has a secret and the other has none
  not_ready,       ///< nobody uses the channel there yet; try again
  other_ensemble,  ///< The histories belong to different ensembles.
  wrong_certificate,  ///< The dialer's TLS certificate is not valid for its host.
};
inline constexpr std::size_t refusal_reasons = 9;

struct refusal {
  refusal_reason reason = refusal_reason::not_ready;
  std::uint16_t least_version = peer::least_version;
  std::uint16_t newest_version = peer::newest_version;
  server_id server;  ///< who refuses
  std::uint64_t ensemble = 0;  ///< The ensemble id of the refusing server.
  /// With `same_id`: the acceptor's proof, if the first server with that id has answered a ping.
  std::string proof = {};
  bool operator==(const refusal&) const = default;
};

std::string encode(const hello& what);
std::string encode(const refusal& what);
/// Nothing if the bytes are not a greeting that this version understands completely.
std::optional<hello> decode_hello(std::string_view bytes);
std::optional<refusal> decode_refusal(std::string_view bytes);

}  // namespace troupe::peer
