/// Decides, in the same way on the native and the HTTP port, whether a connection has loopback
/// privileges.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/result.hpp>
#include <troupe/sdk/sockets.hpp>

#include "runtime/base/internal/local_admins.hpp"

namespace troupe::gateways {

[[nodiscard]] bool is_loopback_address(std::string_view address) noexcept;

/// The address of a loopback client that must not have the rights of its own address.
inline constexpr std::string_view unknown_address = "0.0.0.0";

/// The user that owns the client's end of a loopback connection.
class local_peer {
public:
  /// Asks the kernel, without blocking. The arguments are those of `sdk::peer_owner_of`.
  local_peer(int descriptor, const sdk::peer_name& peer)
      : owner_(sdk::peer_owner_of(descriptor, peer)) {}

  /// Whether the user is root, the server's user or one of `listed`, which may be null.
  [[nodiscard]] bool is_admin(const local_admins* listed) const;
  /// False if the kernel could not be asked.
  [[nodiscard]] bool is_known() const noexcept { return owner_.ok(); }
  /// Names the user, or says why there is none.
  [[nodiscard]] std::string describe() const;

private:
  result<std::optional<std::uint32_t>> owner_;  ///< Nothing if the client has closed its end.
};

}  // namespace troupe::gateways
