/// The JSON in the znodes of instances and services (docs/recipes/discovery.md).
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "core/picker.hpp"
#include "include/troupe/discovery/znodes.hpp"

namespace services {

using troupe::discovery::decode_unavailable;
using troupe::discovery::is_host;
using troupe::discovery::max_weight;

inline constexpr std::int64_t min_interval_ms = 100, max_interval_ms = 86'400'000;

/// In the order of `State` in discovery.capnp.
enum class state : std::uint8_t {
  available,
  starting,
  failing,
  ejected,
  draining,
  disabled,
  invalid
};

struct instance {
  troupe::discovery::endpoint endpoint;
  std::uint64_t token = 0;      ///< The czxid of the znode.
  bool valid = false;           ///< The znode holds an address and a port.
  bool enabled = true;          ///< As the owner has written it.
  bool out_of_service = false;  ///< By Spring's `instance_status`.
  bool draining = false;
  std::int64_t ttl_ms = 0;  ///< Zero if the registration does not expire.
  bool expired = false;     ///< The TTL has ended, but a client keeps znodes below the instance.

  std::string check;  ///< Empty, `tcp`, `http[s]:[//NAME]/PATH` or `ttl`.
  std::int64_t interval_ms = 0;
  state health = state::available;  ///< Or `starting` or `failing`.
  std::uint32_t passes = 0;         ///< Heartbeats since the `ttl` check has failed.
  std::string failure;              ///< The check's latest error, while `health` is `failing`.
  std::int64_t failing_since_ms = 0;

  bool ejected = false;
  std::uint32_t failures = 0;  ///< Reports since `first_failure_ms`.
  std::int64_t first_failure_ms = 0;
  std::uint32_t ejections = 0;        ///< Recent ones; each lasts longer than the one before.
  std::int64_t ejected_until_ms = 0;  ///< The end of the last ejection, in elapsed time.

  [[nodiscard]] state current_state() const;
  /// Says why the instance is not available; empty if it is.
  [[nodiscard]] std::string reason() const;
  /// Whether the leader connects to the instance.
  [[nodiscard]] bool is_probed() const { return valid && !check.empty() && check != "ttl"; }
  [[nodiscard]] bool has_https_check() const { return check.starts_with("https:"); }
  [[nodiscard]] bool check_names_host() const {
    return check.starts_with("http://") || check.starts_with("https://");
  }
  /// Whether the service's znode lists the instance under `unavailable`.
  [[nodiscard]] bool is_withheld() const { return valid && current_state() != state::available; }
};

/// Accepts any bytes. A field of the wrong type has its default.
[[nodiscard]] instance decode_instance(std::string id, std::string_view data);
/// Returns Curator's document for a new instance, without Troupe's fields.
[[nodiscard]] std::string curator_document(std::string_view service, const instance& added,
                                           std::int64_t now_ms);
/// Replaces Troupe's fields at the end of a valid document, and keeps the owner's bytes.
[[nodiscard]] std::string encode_instance(std::string_view document, const instance& changed);

[[nodiscard]] std::string encode_unavailable(const std::set<std::string>& ids);

/// Returns HOST:PORT, with an IPv6 address in brackets.
[[nodiscard]] std::string host_and_port(const troupe::discovery::endpoint& of);

}  // namespace services
