// The administrators' operations on users, roles and tokens, and their stored form.
#include <catch2/catch.hpp>

#include <fstream>
#include <iterator>
#include <string>

#include <troupe/base/delegation.hpp>

#include "actors/tree/core/policy/changes.hpp"
#include "actors/tree/core/policy/records.hpp"
#include "test/unit/tree/policy_fixture.hpp"
#include "test/unit/tree/reloading.hpp"

namespace troupe::tree::test::policies {
namespace {

using enum error_code;
using namespace std::chrono_literals;

std::string frozen_record(const std::string& name) {
  std::ifstream in{"test/frozen/access/" + name};
  REQUIRE(in);
  return {std::istreambuf_iterator<char>{in}, {}};
}

std::string numbered_token(std::size_t number) {
  auto entropy = std::to_string(number);
  entropy.resize(token_entropy_bytes, 'x');
  return make_token(entropy);
}

access_op issuing(std::size_t number, milliseconds lifetime = 0ms) {
  return {.what = action::create_token,
          .user = "ann",
          .token = token_hash(numbered_token(number)),
          .lifetime = lifetime};
}

}  // namespace

TEST_CASE("policy: the frozen records keep their meaning", "[policy]") {
  CHECK(parse_mode_record(frozen_record("mode")) == access_mode::audit_only);
  const access_user user{
      {{"x509", "CN=Ann Lee,O=Acme"}, {"sasl", "ann"}},
      {"billing", "shop"},
      {{token_hash(make_token(std::string(32, '\0'))), {1700000000001}, {1700086400001}}}};
  CHECK(parse_user_record(frozen_record("user")) == user);
  CHECK(to_record(user) == frozen_record("user"));
  const access_role role{{{"/apps/billing", grant_admin},
                          {"/shop/old orders", grant_read | grant_write},
                          {"/shop/pub-*", grant_read}}};
  CHECK(parse_role_record(frozen_record("role")) == role);
  CHECK(to_record(role) == frozen_record("role"));
  CHECK(parse_mode_record("mode later\n") == access_mode::on);
}

TEST_CASE("policy: a token is valid until it expires or is revoked", "[policy]") {
  governed_tree server;
  server.allow(grant_read, "/");
  server.administer(issuing(1, 1h));
  const auto token = numbered_token(1);
  identity_set caller{"10.0.0.9"};
  using outcome = identity_set::outcome;
  CHECK(server.policy().log_in(caller, numbered_token(2)) == outcome::refused);
  CHECK(server.policy().log_in(caller, token_hash(token)) == outcome::refused);
  CHECK(server.policy().log_in(caller, token, "bob") == outcome::refused);
  REQUIRE(server.policy().log_in(caller, token, "ann") == outcome::accepted);
  CHECK(server.read(get_data_op{"/"}, caller.current()).error == ok);
  CHECK(server.policy().next_expiry() == server.now_ + 1h);
  const auto shared = server.access().share();

  if (GENERATE(false, true)) {
    server.access().set_time(server.now_ + 1h);
  } else {
    server.administer({.what = action::revoke_token, .token = token_hash(token).substr(0, 16)});
  }
  CHECK(server.policy().is_revoked(caller.current()));
  CHECK_FALSE(shared->is_revoked(caller.current()));
  CHECK(server.read(get_data_op{"/"}, caller.current()).error == no_auth);
  CHECK(server.policy().log_in(caller, token) == outcome::refused);
  CHECK_FALSE(server.policy().next_expiry());
}

TEST_CASE("policy: an address in any spelling, or every caller, can be a user", "[policy]") {
  governed_tree server;
  server.allow(grant_read, "/");
  const auto reads_root = [&](const identities& caller) {
    return server.read(get_data_op{"/"}, caller).error == ok;
  };
  access_op change{.what = action::add_user, .user = "ann", .subjects = {{"ip", "2001:DB8::0:1"}}};
  server.administer(change);
  CHECK(reads_root(who({{"ip", "2001:db8:0:0:0:0:0:1"}})));
  CHECK(reads_root(who({{"ip", "2001:db8::1"}})));
  change.what = action::remove_identities;
  server.administer(change);
  CHECK_FALSE(reads_root(who({{"ip", "2001:db8::1"}})));
  CHECK_FALSE(reads_root(who({{"user", "ann"}})));
  server.administer({.what = action::add_user, .user = "ann", .subjects = {{"world", "anyone"}}});
  CHECK(reads_root(nullptr));
}

TEST_CASE("policy: a creator's ACL outlives the token", "[policy]") {
  governed_tree server;
  server.allow(grant_admin, "/a");
  const auto log_in = [&](std::size_t number) {
    server.administer(issuing(number));
    identity_set caller{"10.0.0.9"};
    REQUIRE(server.policy().log_in(caller, numbered_token(number)) ==
            identity_set::outcome::accepted);
    return caller.current();
  };
  auto own = create("/a");
  own.acl = {{permission_all, {"auth", ""}}};
  REQUIRE(server.error(own, alice, log_in(1)) == ok);
  CHECK(server.read(get_acl_op{"/a"}, log_in(2)).acl == acl{{permission_all, {"user", "ann"}}});
  CHECK(server.read(get_data_op{"/a"}, server.root).error == no_auth);
}

TEST_CASE("policy: only an administrator may enable it, and only without a lockout", "[policy]") {
  fixture server;
  const auto local = who({{"ip", "127.0.0.1"}, {"sasl", "ann"}});
  const auto run = [&](access_op op, root_requirement required = root_requirement::all) {
    op.required = required;
    return server.error(std::move(op), alice, local);
  };
  CHECK(run({.what = action::status}, root_requirement::exclusive_grant) == no_auth);
  CHECK(server.error(create("/zookeeper/access")) == no_auth);
  CHECK(run(switching_to(access_mode::off)) == ok);
  CHECK_FALSE(server.tree_.committed().find(access_path));
  REQUIRE(run({.what = action::add_user, .user = "ann", .subjects = {{"sasl", "ann"}}}) == ok);
  REQUIRE(run(granting("ops", grant_admin, "/")) == ok);
  CHECK(run(switching_to(access_mode::on)) == bad_arguments);
  REQUIRE(run({.what = action::assign_role, .user = "ann", .role = "ops"}) == ok);
  REQUIRE(run(switching_to(access_mode::on)) == ok);

  const access_op remove{.what = action::remove_user, .user = "ann"};
  CHECK(run(remove) == bad_arguments);
  REQUIRE(server.error(remove, alice, who({{"super", ""}})) == ok);
  CHECK(run(switching_to(access_mode::off), root_requirement::none) == no_auth);
  server.tree_.committed().access().set_admins({{"sasl", "ann"}});
  CHECK(run(switching_to(access_mode::off)) == ok);
}

TEST_CASE("policy: znodes that a client of an older release has planted are no policy",
          "[policy]") {
  fixture planted;
  txn old;
  old.zxid = planted.tree_.committed().applied().next();
  old.changes = {change::create_node{"/zookeeper/access",
                                     blob{std::string_view{"mode on\n"}},
                                     open_acl,
                                     node_kind::persistent,
                                     -1,
                                     {},
                                     1}};
  planted.tree_.deliver(old);
  fixture server;
  reload(planted, server);
  CHECK(planted.tree_.committed().access().mode() == access_mode::off);
  CHECK(server.tree_.committed().access().mode() == access_mode::off);
  const access_op add{.what = action::add_user, .user = "ann", .required = root_requirement::none};
  CHECK(server.error(add) == node_exists);
  REQUIRE(server.error(delete_op{"/zookeeper/access"}) == ok);
  CHECK(server.error(add) == ok);
}

TEST_CASE("policy: invalid changes are refused with a reason", "[policy]") {
  governed_tree server;
  const auto adding = [](identity subject) {
    return access_op{.what = action::add_user, .user = "bob", .subjects = {std::move(subject)}};
  };
  const std::pair<access_op, error_code> cases[] = {
      {{.what = action::add_user, .user = "../roles/team"}, bad_arguments},
      {adding({"sasl", "bob\nrole team"}), bad_arguments},
      {adding({"digest", "bob:" + numbered_token(1)}), bad_arguments},
      {adding({"super", ""}), bad_arguments},
      {adding({"user", "ann"}), bad_arguments},
      {adding({"token", "0123456789abcdef"}), bad_arguments},
      {adding({"ip", "10.0.0.0/8"}), bad_arguments},
      {adding({"sasl", "ann"}), node_exists},
      {{.what = action::remove_user, .user = "bob"}, no_node},
      {{.what = action::assign_role, .user = "ann", .role = "missing"}, no_node},
      {{.what = action::remove_role, .role = "team"}, not_empty},
      {{.what = action::create_token, .user = "ann", .token = numbered_token(1)}, bad_arguments},
      {{.what = action::revoke_token, .token = numbered_token(1)}, no_node},
      {{.what = action::revoke, .role = "team", .path = "/a", .permissions = 1}, no_node},
      {{.what = action::explain, .user = "ann", .path = "a", .permissions = 1}, bad_arguments},
      {issuing(1, -1ms), bad_arguments},
      {granting("team", 0, "/a"), bad_arguments},
      {granting("team", permission_create, "/a"), bad_arguments},
      {granting("team", grant_read, ""), bad_arguments},
      {granting("team", grant_read, "/a/*/b"), bad_arguments},
      {granting("team", grant_read, "/a\ngrant admin /"), bad_arguments},
      {granting("team", grant_read, "/zookeeper/access/users"), bad_arguments}};
  const auto before = server.tree_.committed().applied();
  for (const auto& [op, error] : cases) {
    const auto refusal = server.attempt(op);
    INFO(refusal.path);
    CHECK(refusal.error == error);
    CHECK_FALSE(refusal.path.empty());
    CHECK_THAT(refusal.path, !Catch::Contains(numbered_token(1)));
  }
  CHECK(server.tree_.committed().applied() == before);
}

TEST_CASE("policy: retired tokens are bounded, and let only stored callers act", "[policy]") {
  auto user = parse_user_record(frozen_record("user-retired"));
  CHECK(to_record(user) == frozen_record("user-retired"));
  user.tokens.resize(access_limits::retired_tokens_per_user, {"00", {}, handed_over});
  user.tokens.push_back({token_hash(numbered_token(1)), {1}, {2}});
  access_policy policy;
  policy.set_user("ann", std::make_shared<access_user>(user));
  const auto acts = [&](const char* id, wall_time since) {
    const std::vector<identity> stored{{"token", id}, {"user", "ann"}};
    CHECK(policy.is_revoked(std::make_shared<const std::vector<identity>>(stored)));
    return !policy.is_revoked(acting_identities(policy, stored, since));
  };
  CHECK(acts("3f9a1c0b7d2e4a68", {1700086400000}));
  CHECK_FALSE(acts("3f9a1c0b7d2e4a68", {1700086400001}));
  CHECK(acts("0123456789abcdef", {1700086400001}));
  CHECK_FALSE(acts("ffffffffffffffff", {}));
  user = parse_user_record(plan_change(policy, issuing(2), {}, {3})->data.value());
  CHECK(user.tokens.size() == access_limits::retired_tokens_per_user + 1);
  CHECK(user.tokens.front().hash == "0123456789abcdef");
}

TEST_CASE("policy: limits hold, and expired tokens make room", "[policy]") {
  governed_tree server;
  for (std::size_t i = 0; i < access_limits::tokens_per_user; ++i)
    server.administer(issuing(i, 1h));
  CHECK(server.attempt(issuing(99)).number == access_limits::tokens_per_user);
  server.now_ += 1h;
  server.administer(issuing(99));
  CHECK(count_tokens(*server.policy().users().at("ann")) == 1);

  access_policy full;
  access_role role;
  role.grants.resize(access_limits::grants / access_limits::roles, {"/a", grant_read});
  for (std::size_t i = 0; i < access_limits::users; ++i) {
    full.set_user("u" + std::to_string(i), std::make_shared<access_user>());
    full.set_role("r" + std::to_string(i), std::make_shared<access_role>(role));
  }
  const auto limit_of = [&](const access_op& op) {
    return static_cast<std::size_t>(plan_change(full, op, {}, {}).error().number);
  };
  CHECK(limit_of({.what = action::add_user, .user = "new"}) == access_limits::users);
  CHECK(limit_of(granting("new", grant_read, "/a")) == access_limits::roles);
  CHECK(limit_of(granting("r0", grant_read, "/b")) == access_limits::grants);
}

TEST_CASE("policy: a change is one transaction, also in a full tree", "[policy]") {
  tree_options options;
  options.max_bytes = 1;
  governed_tree server{access_mode::on, options};
  const auto change = server.prepare(granting("team", grant_read, "/"), alice, server.root);
  CHECK(std::get<txn>(change).changes.size() == 2);  // The role's znode and the answer.
  const auto repeated = server.prepare(granting("team", grant_read, "/"), alice, server.root);
  CHECK(std::get<verdict>(repeated).results.at(0).error == ok);
}

TEST_CASE("policy: queries show the policy, and no hash", "[policy]") {
  governed_tree server;
  const identity digest{"digest", "ann:5en6G6MezRroT3XKqkdPOmY/BfQ="};
  server.administer(
      {.what = action::add_user, .user = "ann", .subjects = {digest, {"x509", "cn=ann, O=Acme"}}});
  server.administer(issuing(1));
  const auto users = server.administer({.what = action::list_users});
  CHECK_THAT(users, Catch::Contains(R"(["sasl:ann","digest:ann:x","x509:CN=ann,O=Acme"])"));
  CHECK_THAT(users, Catch::Contains('"' + token_hash(numbered_token(1)).substr(0, 16) + '"'));
  server.allow(grant_read | grant_write, "/a*");
  CHECK(server.administer({.what = action::list_roles}) ==
        R"({"roles":[{"grants":[{"path":"/a*","permissions":["read","write"]}],"name":"team",)"
        R"("users":["ann"]}]})");
  CHECK(server.administer({.what = action::status}) ==
        R"({"grants":1,"mode":"on","roles":1,"tokens":1,"users":1})");

  server.put("/a");
  server.write(set_acl_op{"/a", read_acl}, alice, server.root);
  const auto explain = [&](std::int32_t permission, const char* path) {
    return server.administer(
        {.what = action::explain, .user = "ann", .path = path, .permissions = permission});
  };
  CHECK_THAT(explain(grant_read, "/a"),
             Catch::StartsWith(R"({"acl":{"allowed":true,"entry":"world:anyone","path":"/a"},)"
                               R"("allowed":true)"));
  CHECK_THAT(explain(grant_write, "/a/b/c"),
             Catch::Contains("role team grants read,write on /a*, but the ACL of /a does not"));
  CHECK_THAT(explain(grant_read, "/b"), Catch::Contains(R"("allowed":false,"grant":null)"));
}

TEST_CASE("initial_access_control closes a tree once, and only on request", "[policy]") {
  CHECK_FALSE(fixture{}.tree_.preparing().start_access_control({}));

  tree_options options;
  options.initial_access_control = true;
  fixture server{options};
  auto& leader = server.tree_.preparing();
  const auto closing = leader.start_access_control(server.now_);
  REQUIRE(closing);
  CHECK(std::holds_alternative<verdict>(server.prepare(create("/early"))));
  server.deliver(*closing);
  CHECK(server.tree_.committed().access().mode() == access_mode::on);

  server.tree_.committed().access().set_admins({{"sasl", "root"}});
  REQUIRE(server.one(switching_to(access_mode::off), alice, sasl_client("root")).error ==
          error_code::ok);
  CHECK_FALSE(leader.start_access_control(server.now_));
}

}  // namespace troupe::tree::test::policies
