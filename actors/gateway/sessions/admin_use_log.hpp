/// In the mode `audit_only`, logs the administrative requests that the mode `on` would deny.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include <troupe/base/access_policy.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::gateways {

/// Logs each caller once. Replace the object when the policy changes.
class admin_use_log {
public:
  void note(const access_policy& policy, const identities& caller) {
    constexpr std::size_t max_callers = 200;
    if (policy.mode() != access_mode::audit_only || logged_.size() == max_callers ||
        policy.is_admin(caller))
      return;
    const auto [name, is_new] = logged_.insert(policy.describe(caller));
    if (!is_new) return;
    sdk::log::warning("access_would_be_denied",
                      {{"caller", *name},
                       {"permission", "admin"},
                       {"path", "/"},
                       {"do", "add the grant before you enforce access control"}});
  }

private:
  std::set<std::string> logged_;
};

}  // namespace troupe::gateways
