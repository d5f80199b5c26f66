// Random changes of the access policy, against a model that searches all grants for each request.
#include <catch2/catch.hpp>

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include <troupe/base/prng.hpp>

#include "actors/tree/core/policy/records.hpp"
#include "test/unit/tree/policy_fixture.hpp"
#include "test/unit/tree/reloading.hpp"

namespace troupe::tree::test::policies {
namespace {

/// Names that are prefixes of each other, and that sort before and after `*` and `/`.
std::string random_znode(prng& random) {
  static const std::vector<std::string> names{"a", "ab", "a!", "a-", "b"};
  std::string path;
  for (auto depth = 1 + random.below(3); depth > 0; --depth)
    path += '/' + names[random.below(names.size())];
  return path;
}

std::string random_pattern(prng& random) {
  auto path = random_znode(random);
  if (random.chance(7, 8)) path += random_znode(random);
  if (random.chance(1, 3)) path += random.chance(1, 2) ? "*" : "/*";
  return path;
}

struct policy_model {
  std::map<std::string, std::set<std::string>> users{{"ann", {"team"}}};
  std::set<std::tuple<std::string, std::string, std::int32_t>> grants;  ///< Role, path, permission.

  /// Takes an operation that the tree has accepted.
  void apply(const access_op& op) {
    if (op.what == action::add_user) users[op.user];
    if (op.what == action::remove_user) users.erase(op.user);
    if (op.what == action::assign_role) users.at(op.user).insert(op.role);
    if (op.what == action::unassign_role) users.at(op.user).erase(op.role);
    if (op.what == action::grant) grants.emplace(op.role, op.path, op.permissions);
    if (op.what == action::revoke) grants.erase({op.role, op.path, op.permissions});
  }

  /// With `or_below`, any permission at or below the path counts.
  [[nodiscard]] bool allows(const std::string& user, std::int32_t wanted, const std::string& path,
                            bool or_below = false) const {
    for (const auto& [role, pattern, permission] : grants) {
      if (!users.contains(user) || !users.at(user).contains(role)) continue;
      const auto prefix =
          pattern.back() == '*' ? pattern.substr(0, pattern.size() - 1) : pattern + '/';
      const bool covers =
          pattern.back() == '*' ? path.starts_with(prefix) : (path + '/').starts_with(prefix);
      if (or_below ? covers || pattern.starts_with(path + '/')
                   : covers && (permission == wanted || permission == grant_admin))
        return true;
    }
    return false;
  }
};

const std::vector<std::string> model_users{"ann", "bob", "cyd"};

access_op random_change(prng& random, const policy_model& model) {
  const auto& user = model_users[random.below(model_users.size())];
  const std::string role = random.chance(3, 4) ? "team" : "other";
  switch (random.below(12)) {
  case 0:
    return {.what = action::add_user, .user = user, .subjects = {{"sasl", user}}};
  case 1:
    return {.what = random.chance(1, 2) ? action::remove_user : action::unassign_role,
            .user = user,
            .role = role};
  case 2:
  case 3:
    return {.what = action::assign_role, .user = user, .role = role};
  case 4:
  case 5:
    if (!model.grants.empty()) {
      const auto& [holder, path, permission] = *std::next(
          model.grants.begin(), static_cast<std::ptrdiff_t>(random.below(model.grants.size())));
      return {.what = action::revoke, .role = holder, .path = path, .permissions = permission};
    }
    [[fallthrough]];
  default:
    constexpr std::int32_t permissions[] = {grant_read, grant_read, grant_write, grant_admin};
    const auto permission = permissions[random.below(4)];
    return granting(role, permission, random_pattern(random));
  }
}

}  // namespace

TEST_CASE("policy: a role of any size finds exactly the grants of the model", "[policy]") {
  const auto seed = GENERATE(range(0, 30));
  INFO("seed " << seed);
  prng random{static_cast<std::uint64_t>(seed)};
  policy_model model;
  access_role role;
  for (auto count = random.below(150); count > 0; --count) {
    const auto path = random_pattern(random);
    const auto permission = path.size() % 3 == 0 ? grant_write : grant_read;
    role.grants.push_back({path, permission});
    model.grants.emplace("team", path, permission);
  }
  sort_grants(role);
  CHECK(parse_role_record(to_record(role)) == role);
  for (int request = 0; request < 200; ++request) {
    auto path = random_znode(random);
    path += random_znode(random);
    INFO(path);
    REQUIRE((role.find(grant_read, path) != nullptr) == model.allows("ann", grant_read, path));
  }
}

TEST_CASE("policy: the tree, its copies and its snapshots agree with the model", "[policy]") {
  const auto seed = GENERATE(range(0, 30));
  INFO("seed " << seed);
  prng random{static_cast<std::uint64_t>(seed)};
  governed_tree server;
  policy_model model;
  std::map<std::string, identities> callers;  // They last, so that the tree's cache is used.
  for (const auto& user : model_users)
    callers[user] = sasl_client(user);

  for (int round = 0; round < 120; ++round) {
    const auto change = random_change(random, model);
    if (server.attempt(change).error == error_code::ok) model.apply(change);
    const auto copy = random.chance(1, 2) ? server.access().share() : nullptr;
    for (int request = 0; request < 10; ++request) {
      const auto& user = model_users[random.below(model_users.size())];
      const auto& caller = callers[user];
      auto path = random_znode(random);
      if (random.chance(1, 2)) path += random_znode(random);
      INFO(user << " at " << path);
      const bool may_read = model.allows(user, grant_read, path);
      const auto expect = [](bool is_allowed, error_code error) {
        REQUIRE(error == (is_allowed ? error_code::no_node : error_code::no_auth));
      };
      expect(may_read, server.read(get_data_op{path}, caller).error);
      expect(model.allows(user, 0, path, true), server.read(exists_op{path}, caller).error);
      expect(model.allows(user, grant_write, path), server.error(set(path, ""), alice, caller));
      expect(model.allows(user, grant_admin, path),
             server.error(set_acl_op{path, open_acl}, alice, caller));
      if (copy) REQUIRE(copy->grants(caller, permission_read, path) == may_read);
    }
  }

  governed_tree restarted{access_mode::off};
  restarted.allow(grant_admin, "/stale");
  reload(server, restarted);
  CHECK(restarted.access().mode() == access_mode::on);
  for (const auto query : {action::list_users, action::list_roles})
    CHECK(restarted.administer({.what = query}) == server.administer({.what = query}));
}

}  // namespace troupe::tree::test::policies
