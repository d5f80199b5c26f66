/// What a member knows about the clients of sessions, and how members ask each other for it.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/ids.hpp>

namespace troupe {

struct client_info {
  session_id session;
  std::string protocol = {};  ///< "zookeeper", "native" or "http".
  std::string address = {};
  std::string name = {};  ///< Chosen by the client, and not verified. ZooKeeper clients have none.
  std::string user = {};  ///< See `shown_user`.
  bool is_restricted = false;  ///< Only privileged callers may see this client.
  std::uint64_t idle_ms = 0;   ///< The time since an HTTP client's last request; otherwise zero.
  server_id member = {};       ///< The member that the client uses. It is not sent.

  bool operator==(const client_info&) const = default;
};

/// The sessions whose ids are from `first` to `last`.
struct session_range {
  session_id first;
  session_id last;

  [[nodiscard]] bool contains(session_id session) const noexcept {
    return first.value <= session.value && session.value <= last.value;
  }
  bool operator==(const session_range&) const = default;
};

/// One member's question about the clients of another, or about their load; or the answer.
struct client_exchange {
  /// Of one answer. A page of sessions is no longer.
  static constexpr std::size_t max_clients = 1000;
  static constexpr std::size_t max_usage_bytes = std::size_t{250} << 10;

  std::uint64_t round = 0;  ///< An answer repeats the number of its question.
  bool is_answer = false;
  session_range sessions = {};
  std::vector<client_info> clients = {};
  bool wants_usage = false;  ///< The question is for `usage`, and not for `clients`.
  std::string usage = {};    ///< The JSON of `GET /v1/top`.

  bool operator==(const client_exchange&) const = default;
};

/// Returns up to 100 bytes of a client's name, with `?` for each byte that is not printable ASCII.
[[nodiscard]] std::string shown_client_name(std::string_view name);
/// Returns the user name of a digest id, or nothing if the name might be a password.
[[nodiscard]] std::string digest_user(const std::string& id);
/// Returns a login such as "user:ann", without a password hash; empty for an anonymous caller.
[[nodiscard]] std::string shown_user(const std::vector<identity>& caller);

}  // namespace troupe
