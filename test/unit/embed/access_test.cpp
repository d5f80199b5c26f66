// Embedded clients while access control is on.
#include <memory>
#include <utility>
#include <vector>

#include <troupe/base/access_policy.hpp>

#include "test/unit/embed/fixture.hpp"

namespace troupe::test {

TEST_CASE("embedded clients have every grant unless they name identities", "[embed][logins]") {
  application app;
  const scratch directory;
  const embed::deployment deployment{app.system, server(directory.path)};
  const auto open_as = [&](const identity& subject) {
    return embed::client::open(deployment,
                               {.who = std::make_shared<std::vector<identity>>(1, subject)});
  };
  auto admin = open_as({"super", ""});
  REQUIRE(admin);
  const auto change = [&](access_op op) {
    op.required = root_requirement::none;
    const auto written = admin->write(std::move(op));
    REQUIRE(written.value().results.at(0).error == error_code::ok);
  };
  using enum access_op::action;
  change({.what = add_user, .user = "app", .subjects = {{"sasl", "app"}}});
  change({.what = grant, .role = "app", .path = "/own", .permissions = grant_write});
  change({.what = assign_role, .user = "app", .role = "app"});
  change({.what = set_mode, .mode = access_mode::on});
  REQUIRE(admin->create("/closed", "", {.acl = {{permission_all, {"sasl", "other"}}}}));

  auto unnamed = embed::client::open(deployment);
  REQUIRE(unnamed);
  CHECK(unnamed->create("/any", ""));
  CHECK(unnamed->get("/closed").error().code == error_code::no_auth);
  auto named = open_as({"sasl", "app"});
  REQUIRE(named);
  CHECK(named->create("/own", ""));
  CHECK(named->get("/any").error().code == error_code::no_auth);
}

}  // namespace troupe::test
