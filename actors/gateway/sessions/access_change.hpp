/// Finds the callers from which a new access policy takes something away.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include <troupe/base/access_policy.hpp>

namespace troupe::gateways {

enum class access_loss : std::uint8_t {
  none,
  login,    ///< The caller's token or user is gone, so it cannot log in again.
  grant,    ///< One of its users has lost a grant or a role, or no longer has its identity.
  enabled,  ///< The mode has become `on`, and the caller is no administrator.
};

/// The reason for closing a connection. `loss` is not `none`.
const char* to_string(access_loss loss) noexcept;

/// The tree checks every request against the current policy. A gateway uses this class to also end
/// what is already open: a client that may go on connects again, and is checked again.
class access_change {
public:
  access_change(std::shared_ptr<const access_policy> before,
                std::shared_ptr<const access_policy> after);

  /// If false, `loss_of` is `none` for every caller, so a gateway need not visit its clients.
  [[nodiscard]] bool is_restrictive() const noexcept {
    return enables_ || removes_logins_ || !losers_.empty();
  }
  [[nodiscard]] access_loss loss_of(const identities& caller) const;
  /// Whether the caller's user is removed, and it has no other user and is no administrator. The
  /// user of `world:anyone` does not count.
  [[nodiscard]] bool removes_user_of(const identities& caller) const;

private:
  [[nodiscard]] bool keeps_logins(const access_user& old, const access_user& now) const;
  [[nodiscard]] bool keeps_grants(const std::string& role_name, const access_user& now) const;
  [[nodiscard]] bool loses_grant(const identity& subject) const;

  std::shared_ptr<const access_policy> before_, after_;
  bool enables_;
  bool removes_logins_ = false;
  std::set<std::string, std::less<>> losers_;  ///< The users that have lost a grant that counts.
};

}  // namespace troupe::gateways
