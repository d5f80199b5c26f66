#include "actors/gateway/sessions/admin_policy.hpp"

#include <algorithm>
#include <span>
#include <string_view>

namespace troupe::gateways {
namespace {

bool is_loopback_identity(const identity& subject) {
  const std::string_view address = subject.id;
  return subject.scheme == "ip" &&
         (address.starts_with("127.") || address == "::1" || address == "0:0:0:0:0:0:0:1");
}

}  // namespace

admin_access admin_policy::decide(admin_action action, const identities& caller,
                                  bool trusts_loopback) const {
  const auto subjects = caller ? std::span{*caller} : std::span<const identity>{};
  if (!admins_.empty()) {
    const bool is_listed = std::ranges::find_first_of(subjects, admins_) != subjects.end();
    return is_listed ? admin_access::granted : admin_access::denied;
  }
  const bool is_super = std::ranges::count(subjects, "super", &identity::scheme) > 0;
  if (action == admin_action::inspect || is_super) return admin_access::granted;
  const bool is_local = trusts_loopback && std::ranges::any_of(subjects, is_loopback_identity);
  if (action == admin_action::control_session || action == admin_action::reload)
    return is_local ? admin_access::if_root_is_open : admin_access::denied;
  return is_local ? admin_access::if_root_grants_all : admin_access::if_restricted_root_grants_all;
}

}  // namespace troupe::gateways
