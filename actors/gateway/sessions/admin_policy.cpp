#include "actors/gateway/sessions/admin_policy.hpp"

#include <algorithm>
#include <string_view>

#include <troupe/base/text.hpp>

namespace troupe::gateways {

admin_policy::admin_policy(std::vector<identity> admins,
                           std::shared_ptr<const access_policy> published)
    : admins_(std::move(admins)), access_(std::move(published)) {
  // The tree learns the option later than this gateway, and each HTTP port has its own. With the
  // mode `on`, a port without the option accepts the administrators that the tree knows.
  if (access_->admins() == admins_ || (admins_.empty() && access_->mode() == access_mode::on))
    return;
  auto own = std::make_shared<access_policy>(*access_);
  own->set_admins(admins_);
  access_ = std::move(own);
}

std::string admin_policy::denial(std::string_view action, const identities& caller) const {
  auto text = formatted("{} needs an identity from the option admins of gateway.http", action);
  if (access_->mode() != access_mode::on) return text;
  return formatted("{}, or the permission admin on /; {} has neither", text,
                   access_->describe(caller));
}

std::string admin_policy::control_denial(std::string_view action, const identities& caller) const {
  const auto text = denial(action, caller);
  if (requires_admin()) return text;
  return text + "; while that option is not set, log in as a super user. If the ACL of / is open, "
                "you can also connect to a loopback address on the server's machine, as root, as "
                "the server's user or as a user in node.local_admins";
}

admin_access admin_policy::decide(admin_action action, const identities& caller,
                                  bool is_local_admin) const {
  if (access_->is_admin(caller)) return admin_access::granted;
  if (requires_admin()) return admin_access::denied;
  uses_.note(*access_, caller);
  if (action == admin_action::inspect) return admin_access::granted;
  if (action == admin_action::control_session || action == admin_action::reload)
    return is_local_admin ? admin_access::if_root_is_open : admin_access::denied;
  return is_local_admin ? admin_access::if_root_grants_all
                        : admin_access::if_restricted_root_grants_all;
}

bool admin_policy::is_admin_address(const std::string& address, const login_policy& logins) const {
  // An IPv6 address has several spellings.
  const auto names_address = [](const identity& subject) {
    return subject.scheme == "ip" && is_loopback_address(subject.id);
  };
  if (std::ranges::any_of(access_->admins(), names_address) ||
      std::ranges::any_of(logins.super_users, names_address))
    return true;
  return !access_->owner_of({"ip", address}).empty() &&
         access_->is_admin(identity_set{address}.current());
}

}  // namespace troupe::gateways
