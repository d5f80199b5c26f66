// The grants that a recipe's open calls need.
#include <set>
#include <utility>
#include <vector>

#include <troupe/sdk/recipe.hpp>

namespace troupe::sdk {

void recipe_actor::alias_grants(const std::string& parts, const std::string& objects) {
  aliases_.push_back({mount_ + "/" + parts, mount_ + "/" + objects});
}

void recipe_actor::audit_as(std::uint64_t call, std::string object) {
  const auto found = calls_.find(call);
  if (found != calls_.end()) found->second.object = std::move(object);
}

/// Runs before a call's handler. Returns false if it has refused the call.
bool recipe_actor::authorize(std::uint64_t call, bool is_page) {
  if (handlers_check_permissions_) return !refuse_if_denied(call);
  std::vector<required_grant> grants{{mount_, grant_read}};
  if (!is_page) grants.push_back({mount_, grant_write});
  if (policy_->mode() == access_mode::audit_only) {
    // The tree logs each grant that a decision asks for in vain.
    transact(
        "authorize",
        [grants, caller = calls_.at(call).caller](decision_tree& tree) {
          return std::ranges::all_of(grants, [&](const required_grant& grant) {
            return tree.allows_object(grant.path, {}, grant.wanted, caller);
          });
        },
        [](const decided<bool>&) {});
  }
  return require_grants(call, std::move(grants));
}

bool recipe_actor::require_grants(std::uint64_t call, std::vector<required_grant> grants) {
  const auto found = calls_.find(call);
  if (found == calls_.end()) return false;
  auto& open = found->second;
  open.grants = std::move(grants);
  if (open.object.empty() && !open.grants.empty()) open.object = open.grants.front().path;
  return !refuse_if_denied(call);
}

bool recipe_actor::refuse_if_denied(std::uint64_t call) {
  const auto& open = calls_.at(call);
  if (policy_->is_revoked(open.caller)) {
    refuse(call, error_code::no_auth,
           "the caller's token, user or certificate is no longer valid; log in with valid "
           "credentials");
    return true;
  }
  const auto missing = std::ranges::find_if(open.grants, [&](const required_grant& grant) {
    return !policy_->grants(open.caller, grant.wanted, grant.path);
  });
  if (missing == open.grants.end()) return false;
  refuse(call, error_code::no_auth, policy_->denial(open.caller, missing->wanted, missing->path),
         {.object = missing->path});
  return true;
}

/// A call without `grants` may be in a decision, whose outcome must stay its answer.
void recipe_actor::policy_changed(std::shared_ptr<const access_policy> policy) {
  policy_ = std::move(policy);
  std::vector<std::uint64_t> checked;
  for (const auto& [number, open] : calls_)
    if (!open.grants.empty()) checked.push_back(number);
  std::set<std::pair<std::uint64_t, std::uint64_t>> undecided;
  for (const auto& [token, pending] : deciding_)
    undecided.emplace(pending.asked_by.session.value, pending.asked_by.number);
  for (const auto call : checked) {
    const auto found = calls_.find(call);
    if (found == calls_.end()) continue;
    auto& open = found->second;
    // A decision in progress may still commit. That matters only if the call ends now.
    const bool had_effect = open.has_effect;
    open.has_effect |= undecided.contains({open.identity.session.value, open.identity.number});
    if (!refuse_if_denied(call))
      open.has_effect = had_effect;
    else if (!halted_)
      guarded(handler_kind::hook, "on_cancel", [&] { on_cancel(call); });
  }
  if (leads_ && !halted_)
    guarded(handler_kind::hook, "on_policy_change", [this] { on_policy_change(); });
}

}  // namespace troupe::sdk
