#include "actors/gateway/sessions/access_change.hpp"

#include <algorithm>
#include <utility>

namespace troupe::gateways {
namespace {

template <class List, class Value>
bool has_item(const List& list, const Value& value) {
  return std::ranges::find(list, value) != list.end();
}

/// Whether `role`, which may be null, gives all that `wanted` gives, with the same path.
bool repeats_grant(const access_role* role, const access_grant& wanted) {
  if (role == nullptr) return false;
  const auto same_stem =
      std::ranges::equal_range(role->grants, wanted.stem(), {}, &access_grant::stem);
  return std::ranges::any_of(same_stem, [&](const access_grant& grant) {
    return grant.path == wanted.path && (wanted.permissions & ~grant.permissions) == 0;
  });
}

}  // namespace

const char* to_string(access_loss loss) noexcept {
  if (loss == access_loss::login)
    return "the client's login has expired or was revoked, or its user was removed; give the "
           "client valid credentials";
  return loss == access_loss::grant ? "the client has lost a grant; it can reconnect with its "
                                      "remaining grants"
                                    : "access control was enabled";
}

access_change::access_change(std::shared_ptr<const access_policy> before,
                             std::shared_ptr<const access_policy> after)
    : before_(std::move(before)), after_(std::move(after)),
      enables_(before_->mode() != access_mode::on && after_->mode() == access_mode::on) {
  static const access_user removed;
  for (const auto& [name, old] : before_->users()) {
    const auto found = after_->users().find(name);
    const auto& now = found == after_->users().end() ? removed : *found->second;
    if (&now == &removed || !keeps_logins(*old, now)) removes_logins_ = true;
    if (!std::ranges::all_of(old->roles, [&](const auto& role) { return keeps_grants(role, now); }))
      losers_.insert(name);
  }
}

bool access_change::keeps_logins(const access_user& old, const access_user& now) const {
  const bool is_same = &old == &now;
  const auto keeps_token = [&](const access_token& token) {
    return before_->has_expired(token) ||
           (!after_->has_expired(token) && (is_same || has_item(now.tokens, token)));
  };
  const auto keeps_identity = [&](const identity& subject) {
    return is_same || has_item(now.identities, subject);
  };
  return std::ranges::all_of(old.tokens, keeps_token) &&
         std::ranges::all_of(old.identities, keeps_identity);
}

bool access_change::keeps_grants(const std::string& role_name, const access_user& now) const {
  const auto old = before_->roles().find(role_name);
  if (old == before_->roles().end()) return true;
  const auto found = after_->roles().find(role_name);
  const bool holds_role = found != after_->roles().end() && has_item(now.roles, role_name);
  const auto* const role = holds_role ? found->second.get() : nullptr;
  if (role == old->second.get()) return true;
  return std::ranges::all_of(old->second->grants, [&](const access_grant& grant) {
    // In the other modes, only the grant that makes an administrator has an effect.
    const bool counts = after_->mode() == access_mode::on ||
                        ((grant.permissions & grant_admin) != 0 && grant.covers("/"));
    return !counts || repeats_grant(role, grant);
  });
}

bool access_change::loses_grant(const identity& subject) const {
  const auto user = before_->owner_of(subject);
  return losers_.contains(user) ||
         (after_->mode() == access_mode::on && !user.empty() && after_->owner_of(subject) != user);
}

bool access_change::removes_user_of(const identities& caller) const {
  if (!removes_logins_ || !caller) return false;
  const auto loses_user = [&](const identity& subject) {
    const auto user = before_->owner_of(subject);
    return !user.empty() && !after_->users().contains(user);
  };
  const auto has_user = [&](const identity& subject) { return !after_->owner_of(subject).empty(); };
  return std::ranges::any_of(*caller, loses_user) && std::ranges::none_of(*caller, has_user) &&
         !after_->is_admin(caller);
}

access_loss access_change::loss_of(const identities& caller) const {
  if (after_->is_revoked(caller)) return access_loss::login;
  const bool has_lost =
      loses_grant({"world", "anyone"}) ||
      (caller && std::ranges::any_of(*caller, [&](const auto& held) { return loses_grant(held); }));
  if ((!has_lost && !enables_) || after_->is_admin(caller)) return access_loss::none;
  return has_lost ? access_loss::grant : access_loss::enabled;
}

}  // namespace troupe::gateways
