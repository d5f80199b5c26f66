#include "actors/tree/core/policy/queries.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/delegation.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/policy/changes.hpp"

namespace troupe::tree {
namespace {

using policy_json = nlohmann::json;

/// The identities of an ACL need not be UTF-8.
write_result query_answer(const policy_json& document) {
  return {error_code::ok, document.dump(-1, ' ', false, policy_json::error_handler_t::replace), {}};
}

policy_json grant_json(const access_grant& grant) {
  const auto text = grant_permissions_text(grant.permissions);
  return {{"path", grant.path}, {"permissions", split(text, ",")}};
}

/// Also finds the grants of a user that has no way to log in yet.
access_policy::match find_user_grant(const access_policy& policy, const std::string& name,
                                     const access_user& user, std::int32_t wanted,
                                     std::string_view path) {
  for (const auto& role_name : user.roles) {
    const auto role = policy.roles().find(role_name);
    if (role == policy.roles().end()) continue;
    const caller_grants held{.roles = {role->second.get()}, .aliases = policy.aliases()};
    if (const access_grant* grant = nullptr; held.allow(wanted, path, &grant))
      return {name, role_name, grant};
  }
  return policy.find_grant(nullptr, wanted, path);
}

policy_json status_json(const access_policy& policy) {
  std::size_t grants = 0, tokens = 0;
  for (const auto& [name, role] : policy.roles())
    grants += role->grants.size();
  for (const auto& [name, user] : policy.users())
    tokens += count_tokens(*user);
  return {{"mode", to_string(policy.mode())},
          {"users", policy.users().size()},
          {"roles", policy.roles().size()},
          {"grants", grants},
          {"tokens", tokens}};
}

policy_json user_json(const access_policy& policy, const std::string& name,
                      const access_user& user) {
  auto subjects = policy_json::array(), tokens = policy_json::array();
  for (const auto& subject : user.identities)
    subjects.push_back(masked_text(subject));
  for (const auto& token : user.tokens) {
    if (is_retired(token)) continue;
    tokens.push_back({{"id", token_id(token.hash)},
                      {"created_ms", token.created.ms},
                      {"expires_ms", token.expires == wall_time{} ? policy_json{}
                                                                  : policy_json(token.expires.ms)},
                      {"expired", policy.has_expired(token)}});
  }
  const bool is_admin = find_user_grant(policy, name, user, grant_admin, "/").grant != nullptr ||
                        policy.is_admin(all_logins(policy, name, user));
  return {{"name", name},
          {"admin", is_admin},
          {"identities", std::move(subjects)},
          {"roles", user.roles},
          {"tokens", std::move(tokens)}};
}

/// The users that a caller may see: all of them, or its own.
using visible_users = access_policy::by_name<access_user>;

policy_json users_json(const access_policy& policy, const visible_users& visible,
                       const std::string& only) {
  auto users = policy_json::array();
  for (const auto& [name, user] : visible)
    if (only.empty() || name == only) users.push_back(user_json(policy, name, *user));
  return {{"users", std::move(users)}};
}

policy_json roles_json(const access_policy& policy, const visible_users& visible,
                       const std::string& only, bool is_admin) {
  std::map<std::string_view, std::vector<std::string_view>> holders;
  for (const auto& [name, user] : visible)
    for (const auto& role : user->roles)
      holders[role].push_back(name);
  auto roles = policy_json::array();
  for (const auto& [name, role] : policy.roles()) {
    if ((!only.empty() && name != only) || (!is_admin && !holders.contains(name))) continue;
    auto grants = policy_json::array();
    for (const auto& grant : role->grants)
      grants.push_back(grant_json(grant));
    roles.push_back({{"name", name}, {"users", holders[name]}, {"grants", std::move(grants)}});
  }
  return {{"roles", std::move(roles)}};
}

/// The ACL that decides is that of the znode. If the znode is missing, a write creates it, and so
/// needs the permission create on the nearest ancestor.
policy_json explain_acl(const overlay& tree, const access_op& op, const identities& caller) {
  // The answer must not show which users and roles exist.
  auto path = is_at_or_below(op.path, access_path) ? access_path : std::string_view{op.path};
  auto wanted = op.permissions & -op.permissions;
  while (op.permissions == grant_write && !tree.exists(path)) {
    path = parent_path(path);
    wanted = permission_create;
  }
  policy_json verdict{{"path", path}, {"allowed", true}, {"entry", nullptr}};
  const auto node = tree.look(path);
  if (!node.exists) return verdict;
  known_permissions known;
  verdict["allowed"] = tree.access().passes_acl(*node.acl, wanted, caller, known);
  const auto entry = std::ranges::find_if(
      *node.acl, [&](const acl_entry& one) { return is_allowed({one}, wanted, caller); });
  if (entry != node.acl->end()) verdict["entry"] = masked_text(entry->who);
  return verdict;
}

policy_json explain_access(const overlay& tree, const access_op& op, const access_user& user,
                           bool is_admin) {
  const auto& policy = tree.access().policy();
  const auto logins = all_logins(policy, op.user, user);
  const auto match = find_user_grant(policy, op.user, user, op.permissions, op.path);
  const bool is_granted =
      match.grant != nullptr || policy.would_grant(logins, op.permissions, op.path);
  const auto as_user =
      std::make_shared<const std::vector<identity>>(1, identity{std::string{user_scheme}, op.user});
  // Without a grant, a user must not learn whether a znode exists.
  const auto list = is_admin || is_granted
                        ? explain_acl(tree, op, logins->empty() ? as_user : logins)
                        : policy_json{{"path", op.path}, {"allowed", true}, {"entry", nullptr}};
  const bool passes_acl = list["allowed"];
  const auto permission = grant_permissions_text(op.permissions);

  policy_json grant;
  auto reason = formatted("no role of user {} grants {} on {}", op.user, permission, op.path);
  if (match.grant != nullptr) {
    grant = grant_json(*match.grant);
    grant["user"] = match.user;
    grant["role"] = match.role;
    reason = formatted("role {} grants {} on {}", match.role,
                       grant_permissions_text(match.grant->permissions), match.grant->path);
  } else if (is_granted) {
    reason = policy.is_admin(logins)
                 ? "the option admins of gateway.http names an identity of user " + op.user
                 : "every user may read " + op.path;
  }
  if (!passes_acl) {
    reason += formatted("{} the ACL of {} does not allow it", is_granted ? ", but" : ", and",
                        list["path"].get<std::string>());
  }
  return {{"allowed", is_granted && passes_acl},
          {"mode", to_string(policy.mode())},
          {"reason", reason},
          {"grant", grant},
          {"acl", list}};
}

write_result answer_about(const overlay& tree, const access_op& op, const visible_users& visible,
                          bool is_admin) {
  using enum access_op::action;
  const auto& policy = tree.access().policy();
  if (op.what == status) return query_answer(status_json(policy));
  if (op.what == list_roles) {
    if (!op.role.empty() && !policy.roles().contains(op.role)) return unknown_name("role", op.role);
    return query_answer(roles_json(policy, visible, op.role, is_admin));
  }
  const auto user = policy.users().find(op.user);
  if (user == policy.users().end() && (op.what == explain || !op.user.empty()))
    return unknown_name("user", op.user);
  if (op.what == list_users) return query_answer(users_json(policy, visible, op.user));
  const bool is_one_permission = op.permissions == grant_read || op.permissions == grant_write ||
                                 op.permissions == grant_admin;
  constexpr std::size_t max_path_bytes = 4096;
  if (!is_one_permission || op.path.size() > max_path_bytes || !is_valid_path(op.path)) {
    return {error_code::bad_arguments,
            "explain needs one permission (read, write or admin) and a valid znode path of at most "
            "4096 bytes",
            {}};
  }
  return query_answer(explain_access(tree, op, *user->second, is_admin));
}

}  // namespace

write_result answer_query(const overlay& tree, const access_op& op) {
  return answer_about(tree, op, tree.access().policy().users(), true);
}

std::optional<write_result> answer_own_query(const overlay& tree, const access_op& op,
                                             const identities& caller) {
  using enum access_op::action;
  const auto& policy = tree.access().policy();
  visible_users own;
  bool has_role = false;
  for (const auto& name : policy.users_of(caller)) {
    // The user of `world:anyone` has no such identity.
    if (!caller || std::ranges::count(*caller, identity{std::string{user_scheme}, name}) == 0)
      continue;
    const auto& user = own[name] = policy.users().at(name);
    has_role = has_role || std::ranges::count(user->roles, op.role) != 0;
  }
  const bool is_own = (op.what == list_users && (op.user.empty() || own.contains(op.user))) ||
                      (op.what == list_roles && (op.role.empty() || has_role)) ||
                      (op.what == explain && own.contains(op.user));
  if (own.empty() || !is_own) return std::nullopt;
  return answer_about(tree, op, own, false);
}

}  // namespace troupe::tree
