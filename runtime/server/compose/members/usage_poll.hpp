/// The supervisor's part in `troupe top --all`.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <troupe/roles/clients.hpp>
#include <troupe/roles/members.hpp>
#include <troupe/roles/usage.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::compose {

/// Drops the quietest rows of a member's document until it fits into a frame.
[[nodiscard]] std::string fitting_usage(const blob& document);

/// Collects the document of `troupe top` from every member. It uses the frames of `client_board`.
class usage_poll {
public:
  /// Passes this member's document for privileged callers to its argument, perhaps later.
  using measurement = std::function<void(std::function<void(const blob&)>)>;

  usage_poll(server_id self, sdk::ports& ports, measurement measure);

  void on(const role::members::links& message);
  /// The asker gets one `report` with every member, or with the reason for its absence.
  void request(const role::usage::asker& asker);
  /// Whether the exchange is for `on`, rather than for `client_board`.
  [[nodiscard]] static bool handles(const client_exchange& exchange) noexcept;
  void on(const role::clients::received& message);
  /// Releases the handles and the timer, which would keep a cycle of actors alive.
  void close();

private:
  enum class progress : std::uint8_t { awaited, answered, not_connected };
  struct member_answer {
    progress state = progress::awaited;
    blob document = {};
  };

  void store(std::uint64_t round, server_id member, const blob& document);
  void finish();

  const server_id self_;
  sdk::ports& ports_;
  const measurement measure_;
  role::clients::carrier carrier_;  ///< Empty on a single server.
  std::vector<role::members::link> links_;
  std::uint64_t round_;
  std::vector<role::usage::asker> askers_;  ///< They share the round that is under way.
  std::map<server_id, member_answer> answers_;
  sdk::timer deadline_;
};

}  // namespace troupe::compose
