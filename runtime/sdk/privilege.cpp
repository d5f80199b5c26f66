// The rule for calls that let their caller act outside of Troupe.
#include <string>

#include <troupe/base/text.hpp>
#include <troupe/sdk/recipe.hpp>

namespace troupe::sdk {

void require_privilege(tree_view& tree, const recipe_call& call, std::string_view object,
                       std::string_view act) {
  const auto& policy = tree.policy();
  // A member of release 0.8.0 marks no call.
  if (call.is_privileged || !call.who || policy.mode() == access_mode::on ||
      policy.would_grant(call.who, grant_admin, object) || !tree.has_level(feature_level::v0_9))
    return;
  auto reason = formatted("{} needs a privilege that {} lacks. Log in as a super user, or as a "
                          "user with the grant admin on {}",
                          act, policy.describe(call.who), object);
  if (!policy.requires_admin()) {
    reason += "; or connect to a loopback address on a server's machine, as root, as the server's "
              "user or as a user in node.local_admins";
  }
  throw decision_refused{error_code::no_auth, reason, {.object = std::string{object}}};
}

}  // namespace troupe::sdk
