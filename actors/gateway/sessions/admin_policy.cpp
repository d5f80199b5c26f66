#include "actors/gateway/sessions/admin_policy.hpp"

#include <algorithm>
#include <span>
#include <string_view>

namespace troupe::gateways {
namespace {

bool is_loopback_identity(const identity& subject) {
  return subject.scheme == "ip" && is_loopback_address(subject.id);
}

}  // namespace

bool is_loopback_address(std::string_view address) noexcept {
  return address.starts_with("127.") || address == "::1" || address == "0:0:0:0:0:0:0:1";
}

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
  auto text = std::string{action} + " needs an identity from the option admins of gateway.http";
  if (access_->mode() != access_mode::on) return text;
  return text + ", or the permission admin on /; " + access_->describe(caller) + " has neither";
}

std::string admin_policy::control_denial(std::string_view action, const identities& caller) const {
  const auto text = denial(action, caller);
  if (access_->mode() == access_mode::on) return text;
  return text + "; if that option is not set, log in as a super user, or connect from a loopback "
                "address while the ACL of / is open";
}

admin_access admin_policy::decide(admin_action action, const identities& caller,
                                  bool trusts_loopback) const {
  if (access_->is_admin(caller)) return admin_access::granted;
  if (requires_admin()) return admin_access::denied;
  uses_.note(*access_, caller);
  if (action == admin_action::inspect) return admin_access::granted;
  const auto subjects = caller ? std::span{*caller} : std::span<const identity>{};
  const bool is_local = trusts_loopback && std::ranges::any_of(subjects, is_loopback_identity);
  if (action == admin_action::control_session || action == admin_action::reload)
    return is_local ? admin_access::if_root_is_open : admin_access::denied;
  return is_local ? admin_access::if_root_grants_all : admin_access::if_restricted_root_grants_all;
}

}  // namespace troupe::gateways
