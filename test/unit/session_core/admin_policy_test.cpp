#include "actors/gateway/sessions/admin_policy.hpp"

#include <memory>
#include <vector>

#include <catch2/catch.hpp>

namespace troupe::gateways {

TEST_CASE("admin policy: each kind of caller gets the documented access", "[admin_policy]") {
  using enum admin_access;
  struct row {
    const char* name;
    std::vector<identity> admins;
    std::vector<identity> caller;
    admin_access inspect, control_session, backup;
    bool is_local_admin = false;
  };
  const identity remote{"ip", "10.127.0.1"};
  const identity local{"ip", "127.0.0.1"};
  const identity super{"super", ""};
  const identity ann{"sasl", "ann"};
  const identity ops{"x509", "CN=ops"};
  const auto if_restricted = if_restricted_root_grants_all;
  const std::vector<row> rows{
      {"no identity", {}, {}, granted, denied, if_restricted},
      {"remote", {}, {remote}, granted, denied, if_restricted},
      {"remote user", {}, {remote, ann}, granted, denied, if_restricted},
      {"user named super", {}, {remote, {"sasl", "super"}}, granted, denied, if_restricted},
      {"super user", {}, {remote, super}, granted, granted, granted},
      {"local admin", {}, {local}, granted, if_root_is_open, if_root_grants_all, true},
      {"another local user", {}, {local}, granted, denied, if_restricted},
      {"local super user", {}, {local, super}, granted, granted, granted},
      {"admin", {ann, ops}, {remote, ops}, granted, granted, granted},
      {"admin behind a proxy", {ops}, {local, ops}, granted, granted, granted},
      {"unlisted user", {ops}, {remote, ann}, denied, denied, denied},
      {"admin's id in another scheme", {ops}, {{"sasl", ops.id}}, denied, denied, denied},
      {"unlisted super user", {ops}, {remote, super}, denied, denied, denied},
      {"unlisted local admin", {ops}, {local}, denied, denied, denied, true},
      {"unlisted without identity", {ops}, {}, denied, denied, denied}};
  for (const auto& expected : rows) {
    INFO(expected.name);
    const admin_policy policy{expected.admins};
    identities caller;
    if (!expected.caller.empty()) caller = std::make_shared<std::vector<identity>>(expected.caller);
    const auto decide = [&](admin_action action) {
      return policy.decide(action, caller, expected.is_local_admin);
    };
    CHECK(decide(admin_action::inspect) == expected.inspect);
    CHECK(decide(admin_action::control_session) == expected.control_session);
    CHECK(decide(admin_action::backup) == expected.backup);
    CHECK(policy.may_inspect(caller) == (expected.inspect == granted));
  }
}

TEST_CASE("admin policy: only a loopback address is local", "[admin_policy]") {
  for (const auto* address : {"127.0.0.1", "127.8.0.2", "::1", "0:0:0:0:0:0:0:1"})
    CHECK(is_loopback_address(address));
  for (const auto* address : {"10.127.0.1", "::11", "0.0.0.0"})
    CHECK_FALSE(is_loopback_address(address));
}

}  // namespace troupe::gateways
