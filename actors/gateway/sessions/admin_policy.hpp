/// The rule that decides which callers are administrators, on every port. docs/operate/security.md
/// describes it for operators.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/login_policy.hpp>
#include <troupe/base/operation.hpp>

#include "actors/gateway/sessions/admin_use_log.hpp"
#include "actors/gateway/sessions/local_peer.hpp"

namespace troupe::gateways {

enum class admin_action : std::uint8_t {
  inspect,          ///< Use an administrative HTTP route, or list sessions or the busiest clients.
  control_session,  ///< Describe or close another client's session, or resume a recipe.
  backup,           ///< Read a snapshot. This bypasses ACLs.
  undo,             ///< Revert a subtree. This bypasses ACLs, and has the rule of `backup`.
  reload,           ///< Apply the edited deployment file. This has the rule of `control_session`.
};

/// A decision, or a condition on the ACL of `/`, which only the tree has. That ACL is *open* if it
/// gives `world:anyone` all permissions.
enum class admin_access : std::uint8_t {
  denied,
  granted,
  if_root_is_open,
  if_root_grants_all,             ///< The ACL gives the caller all permissions.
  if_restricted_root_grants_all,  ///< The ACL gives the caller all permissions, and is not open.
};

/// What the tree must check after a decision about `backup` or `undo` that is not `denied`.
constexpr root_requirement requirement_of(admin_access access) noexcept {
  if (access == admin_access::granted) return root_requirement::none;
  return access == admin_access::if_root_grants_all ? root_requirement::all
                                                    : root_requirement::exclusive_grant;
}

class admin_policy {
public:
  admin_policy() = default;
  /// `admins` is the option of `gateway.http`.
  explicit admin_policy(std::vector<identity> admins,
                        std::shared_ptr<const access_policy> published = access_policy::none());

  /// @param caller may be null, which stands for no identities.
  /// @param is_local_admin the result of `local_peer::is_admin`; false for another host, a proxy or
  /// a foreign web page.
  [[nodiscard]] admin_access decide(admin_action action, const identities& caller,
                                    bool is_local_admin) const;

  /// The answer for `inspect` never depends on an ACL.
  [[nodiscard]] bool may_inspect(const identities& caller) const {
    return decide(admin_action::inspect, caller, false) == admin_access::granted;
  }

  /// Whether this loopback address alone may make a caller an administrator or a super user.
  [[nodiscard]] bool is_admin_address(const std::string& address, const login_policy& logins) const;

  /// Returns the reason for refusing `action`, which is a text such as "a backup".
  [[nodiscard]] std::string denial(std::string_view action, const identities& caller) const;
  /// The same for an action with the rule of `control_session`.
  [[nodiscard]] std::string control_denial(std::string_view action, const identities& caller) const;

  [[nodiscard]] const std::vector<identity>& admins() const noexcept { return admins_; }
  /// Whether callers other than administrators are denied every action.
  [[nodiscard]] bool requires_admin() const noexcept { return access_->requires_admin(); }

private:
  std::vector<identity> admins_;  ///< Empty if the deployment names no administrators.
  std::shared_ptr<const access_policy> access_ = access_policy::none();
  mutable admin_use_log uses_;
};

}  // namespace troupe::gateways
