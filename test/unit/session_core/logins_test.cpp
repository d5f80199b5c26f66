// Credentials, and which callers a change of the access policy disconnects.
#include "actors/gateway/sessions/logins.hpp"

#include <memory>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "actors/gateway/sessions/access_change.hpp"
#include "actors/gateway/sessions/admin_policy.hpp"

namespace troupe::gateways {
namespace {

/// The user ann has a token, a certificate and the role shop. The user root is an administrator.
struct two_users {
  two_users() {
    policy.set_mode(access_mode::on);
    set_role("shop", {{"/shop", grant_read | grant_write}});
    set_role("root", {{"/", grant_admin}});
    set_user("ann", ann);
    set_user("root", {{root}, {"root", "shop"}});
    before = std::make_shared<access_policy>(policy);
  }
  void set_role(const std::string& name, std::vector<access_grant> grants) {
    policy.set_role(name, std::make_shared<access_role>(access_role{std::move(grants)}));
  }
  void set_user(const std::string& name, const access_user& user) {
    policy.set_user(name, std::make_shared<access_user>(user));
  }
  static identities caller_with(const identity& subject) {
    identity_set caller{"127.0.0.1"};
    caller.add(subject);
    return caller.current();
  }
  [[nodiscard]] access_change change() const {
    return {before, std::make_shared<access_policy>(policy)};
  }
  /// The losses of ann's token, of ann's certificate, and of root.
  [[nodiscard]] std::vector<access_loss> losses() const {
    identity_set by_token{"127.0.0.1"};
    REQUIRE(log_in(by_token, {"token", token}, *before, "") == identity_set::outcome::accepted);
    const auto made = change();
    CHECK(made.is_restrictive());
    return {made.loss_of(by_token.current()), made.loss_of(caller_with(certificate)),
            made.loss_of(caller_with(root))};
  }

  const std::string token = make_token(std::string(token_entropy_bytes, 'a'));
  const identity certificate{"x509", "CN=ann"}, root{"sasl", "root"};
  access_user ann{{certificate}, {"shop"}, {{token_hash(token), {}, wall_time{1000}}}};
  access_policy policy;
  std::shared_ptr<const access_policy> before;
};

}  // namespace

TEST_CASE_METHOD(two_users, "logins: a token never becomes an identity's text", "[logins]") {
  const auto other = make_token(std::string(token_entropy_bytes, 'b'));
  for (const auto& secret : {token, "ann:" + token, token + ":", ":" + token, token + "\n"}) {
    identity_set caller{"10.0.0.7"};
    CHECK_FALSE(needs_sync({"digest", secret}, policy));
    CHECK(log_in(caller, {"digest", secret}, policy, "") == identity_set::outcome::accepted);
    CHECK(policy.users_of(caller.current()) == std::vector<std::string>{"ann"});
    for (const auto& subject : *caller.current())
      CHECK(find_token(subject.id).empty());
  }
  for (const credential& wrong : std::vector<credential>{{"digest", "root:" + token},
                                                         {"digest", "ann:" + other},
                                                         {"token", other},
                                                         {"token", "short"},
                                                         {"token", std::nullopt},
                                                         {"user", "ann"},
                                                         {"embedded", "application"}}) {
    identity_set caller{"10.0.0.7"};
    CHECK(log_in(caller, wrong, policy, "") == identity_set::outcome::refused);
    CHECK(caller.current()->size() == 1);
  }
  CHECK(needs_sync({"token", other}, policy));
  CHECK_FALSE(needs_sync({"digest", "ann:password"}, policy));
}

TEST_CASE_METHOD(two_users, "logins: a change disconnects only callers that lose", "[logins]") {
  using enum access_loss;
  SECTION("additions") {
    set_role("shop", {{"/more", grant_read}, {"/shop", permission_all}});
    ann.roles.emplace_back("other");
    set_user("ann", ann);
    set_user("bob", {});
    policy.set_time(wall_time{999});
    CHECK_FALSE(change().is_restrictive());
  }
  SECTION("an expired token") {
    policy.set_time(wall_time{1000});
    CHECK(losses() == std::vector{login, none, none});
  }
  SECTION("a revoked token") {
    set_user("ann", {ann.identities, ann.roles});
    CHECK(losses() == std::vector{login, none, none});
  }
  SECTION("a removed identity") {
    set_user("ann", {{}, ann.roles, ann.tokens});
    CHECK(losses() == std::vector{none, grant, none});
  }
  SECTION("a removed user") {
    policy.set_user("ann", nullptr);
    CHECK(losses() == std::vector{login, grant, none});
  }
  SECTION("a narrower grant") {
    set_role("shop", {{"/shop", grant_read}});
    CHECK(losses() == std::vector{grant, grant, none});
    policy.set_mode(access_mode::audit_only);
    CHECK_FALSE(change().is_restrictive());
  }
  SECTION("an administrator's role counts in every mode") {
    policy.set_mode(access_mode::off);
    set_user("root", {{root}, {"shop"}});
    CHECK(losses() == std::vector{none, none, grant});
  }
  SECTION("enabling") {
    auto open = std::make_shared<access_policy>(policy);
    open->set_mode(access_mode::off);
    before = open;
    CHECK(losses() == std::vector{enabled, enabled, none});
  }
}

TEST_CASE_METHOD(two_users, "logins: the mode on leaves only administrators", "[logins]") {
  const identity ops{"sasl", "ops"};
  for (const auto action : {admin_action::inspect, admin_action::reload, admin_action::backup}) {
    for (const auto& listed : {std::vector<identity>{}, std::vector{ops}}) {
      const admin_policy rule{listed, before};
      CHECK(rule.decide(action, caller_with(root), true) == admin_access::granted);
      CHECK(rule.decide(action, caller_with(certificate), true) == admin_access::denied);
      CHECK((rule.decide(action, caller_with(ops), true) == admin_access::granted) ==
            !listed.empty());
    }
  }
}

}  // namespace troupe::gateways
