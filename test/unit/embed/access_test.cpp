// Embedded clients while access control is on.
#include <memory>
#include <vector>

#include <troupe/base/access_policy.hpp>

#include "test/unit/embed/fixture.hpp"

/// No request struct changes the access policy, so the test sends the operation itself.
template <>
struct troupe::request_traits<troupe::access_op> {
  using result_type = zxid;
  static tree_call encode(const access_op& change) { return {write_op{change}}; }
  static call_result<zxid> decode(const client::answer& answer) {
    if (!answer.ok()) return to_call_error(answer.why);
    return answer.zxid;
  }
};

namespace troupe::test {

TEST_CASE("embedded clients have every grant unless they name identities", "[embed][logins]") {
  application app;
  const scratch directory;
  const embed::deployment deployment{app.system, server(directory.path)};
  const auto open_as = [&](const identity& subject) {
    return test::open_client(
        endpoint{deployment, std::make_shared<std::vector<identity>>(1, subject)});
  };
  auto admin = open_as({"super", ""});
  REQUIRE(admin);
  const auto change = [&](access_op op) {
    op.required = root_requirement::none;
    REQUIRE(admin->call(op));
  };
  using enum access_op::action;
  change({.what = add_user, .user = "app", .subjects = {{"sasl", "app"}}});
  change({.what = grant, .role = "app", .path = "/own", .permissions = grant_write});
  change({.what = assign_role, .user = "app", .role = "app"});
  change({.what = set_mode, .mode = access_mode::on});
  REQUIRE(
      admin->call(znodes::create{.path = "/closed", .acl = {{permission_all, {"sasl", "other"}}}}));

  auto unnamed = test::open_client(deployment);
  REQUIRE(unnamed);
  CHECK(unnamed->call(znodes::create{"/any"}));
  CHECK(unnamed->call(znodes::get{"/closed"}).error().is(client::fault::no_auth));
  auto named = open_as({"sasl", "app"});
  REQUIRE(named);
  CHECK(named->call(znodes::create{"/own"}));
  CHECK(named->call(znodes::get{"/any"}).error().is(client::fault::no_auth));
}

}  // namespace troupe::test
