/// The privileges of the native gateway's loopback connections.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/btree_map.h>

#include <troupe/sdk/listener.hpp>
#include <troupe/sdk/log_budget.hpp>

#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/limits.hpp"
#include "actors/gateway/sessions/local_peer.hpp"

namespace troupe::rpc {

/// What a connection may do because of its socket's owner.
enum class local_rights : std::uint8_t {
  ordinary,  ///< Only what its address and its logins allow.
  admin,     ///< It has loopback privileges.
  /// Its address would make it an administrator, so it has `unknown_address` instead.
  without_address,
};

/// A connection keeps the rights with which it began, so it must end when they change.
class local_links {
public:
  /// `listed` may be null. The references outlive this object.
  local_links(std::shared_ptr<const local_admins> listed, const desk& sessions,
              const link_limits& limits)
      : listed_(std::move(listed)), desk_(sessions), limits_(limits) {}

  /// Call it for each new connection, while `incoming` has its stream.
  [[nodiscard]] local_rights add(std::uint64_t link, const sdk::accepted_connection& incoming,
                                 monotonic_time now);
  void remove(std::uint64_t link) { links_.erase(link); }
  /// Returns the connections whose rights have changed, and forgets them.
  [[nodiscard]] std::vector<std::uint64_t> take_outdated();

private:
  struct entry {
    gateways::local_peer peer;
    std::string address;
    local_rights rights = local_rights::ordinary;
  };

  [[nodiscard]] local_rights current_rights(const entry& link) const;

  const std::shared_ptr<const local_admins> listed_;
  const desk& desk_;
  const link_limits& limits_;
  absl::btree_map<std::uint64_t, entry> links_;
  sdk::log_budget failures_{1, std::chrono::minutes{1}};
};

}  // namespace troupe::rpc
