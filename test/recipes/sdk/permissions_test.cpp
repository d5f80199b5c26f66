// Access control governs a recipe that has no code for it.
#include <catch2/catch.hpp>

#include <memory>
#include <string>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "schemas/mailbox.capnp.h"
#include "test/recipes/sdk/mailbox.hpp"
#include "test/unit/testing/scripted_recipe.hpp"

namespace unchecked_recipes {
namespace {

using namespace std::chrono_literals;
using troupe::access_op;
using troupe::error_code;
using troupe::grant_read;
using troupe::grant_write;
using action = access_op::action;
using methods = mailbox::Mailbox::Client;

troupe::identities ann() {
  return std::make_shared<const std::vector<troupe::identity>>(1, troupe::identity{"sasl", "ann"});
}

/// Adds the user ann with a role that grants nothing of interest, and switches access control on.
class administrator {
public:
  explicit administrator(troupe::testing::sim_client& client) : client_(client) {
    client_.act_as({{"super", ""}});
    run({.what = action::add_user, .user = "ann", .subjects = {{"sasl", "ann"}}});
    change(action::grant, grant_read, "/unused");
    run({.what = action::assign_role, .user = "ann", .role = "team"});
    run({.what = action::set_mode, .mode = troupe::access_mode::on});
  }

  void change(action what, std::int32_t permissions, const std::string& path) {
    run({.what = what, .role = "team", .path = path, .permissions = permissions});
  }

private:
  void run(const access_op& op) {
    const auto results = client_.write(op).value();
    INFO(results.at(0).path);
    REQUIRE(results.at(0).error == error_code::ok);
  }

  troupe::testing::sim_client& client_;
};

}  // namespace

TEST_CASE("a typed handler without checks needs a grant on the znodes that it uses") {
  troupe::testing::recipe_fixture world{1, mailbox::register_types, "/mail",
                                        "type: recipe.mailbox"};
  const auto put = [&](const char* box) {
    const auto super =
        std::make_shared<const std::vector<troupe::identity>>(1, troupe::identity{"super", ""});
    const auto reply = world.call(&methods::putRequest, {.who = super}, [&](auto params) {
      params.setBox(box);
      params.setText("secret");
    });
    REQUIRE(reply.error == error_code::ok);
  };
  const auto begin_take = [&](const char* box, std::int64_t wait_ms) {
    return world.begin(&methods::takeRequest, {.wait_ms = wait_ms, .who = ann()},
                       [&](auto params) { params.setBox(box); });
  };
  administrator admin{world.ensemble().client(world.ensemble().leader().value())};
  put("own");
  put("foreign");

  admin.change(action::grant, grant_read, "/mail/boxes/own");
  const auto without_write = world.finish(begin_take("own", 0));
  CHECK(without_write.error == error_code::no_auth);
  CHECK_THAT(without_write.why,
             Catch::Contains("user ann lacks the permission write on /mail/boxes/own"));
  admin.change(action::grant, grant_write, "/mail/boxes/own");
  CHECK(std::string{world.finish(begin_take("own", 0))->getText()} == "secret");
  CHECK(world.finish(begin_take("foreign", 0)).error == error_code::no_auth);
  CHECK(world.finish(begin_take("missing", 0)).error == error_code::no_auth);

  // A batch runs later as the server, and its record names no object.
  const auto purge = [&] {
    return world.call(&methods::purgeRequest, {.who = ann()}, [](auto p) { p.setBox("foreign"); });
  };
  CHECK_THAT(purge().why, Catch::Contains(" on /mail:"));

  const auto waiting = begin_take("own", -1);
  world.run_for(1s);
  admin.change(action::grant, grant_read, "/other");
  world.run_for(1s);
  CHECK_FALSE(world.is_answered(waiting));
  admin.change(action::revoke, grant_read, "/mail/boxes/own");
  CHECK(world.finish(waiting).error == error_code::no_auth);

  admin.change(action::grant, grant_read | grant_write, "/mail");
  CHECK(purge().error == error_code::ok);
}

TEST_CASE("a recipe actor without a declaration needs grants on its whole mount") {
  troupe::test::recipe_script script;
  int handled = 0;
  script.methods[0] = [&](auto& recipe, const auto& call) {
    ++handled;
    recipe.answer(call.number, {});
  };
  script.methods[1] = [&](auto& /*recipe*/, const auto& /*waiting*/) { ++handled; };
  troupe::test::scripted_world world{script};
  auto& host = world.ensemble.host();
  const auto begin = [&](std::uint16_t method) {
    auto call = troupe::test::scripted_world::call_of(method);
    call.who = ann();
    return host.begin(1, call);
  };
  const auto error_of = [&](std::uint64_t call) {
    REQUIRE(world.ensemble.run_until([&] { return host.find(call) != nullptr; }));
    return host.find(call)->error;
  };
  CHECK(error_of(begin(0)) == error_code::ok);

  administrator admin{world.ensemble.client(1)};
  admin.change(action::grant, grant_read | grant_write, "/odd/part");
  CHECK(error_of(begin(0)) == error_code::no_auth);
  admin.change(action::grant, grant_read, "/odd");
  CHECK(error_of(begin(0)) == error_code::no_auth);
  CHECK(handled == 1);

  admin.change(action::grant, grant_write, "/odd");
  CHECK(error_of(begin(0)) == error_code::ok);
  const auto waiting = begin(1);
  REQUIRE(world.ensemble.run_until([&] { return handled == 3; }));
  admin.change(action::revoke, grant_write, "/odd");
  CHECK(error_of(waiting) == error_code::no_auth);
}

TEST_CASE("a recipe can guard descendants without any other hook") {
  namespace sdk = troupe::sdk;
  const auto define = [](sdk::recipe& recipe) {
    recipe.guard_descendants(
        [](sdk::txn&, const sdk::znode&) { return std::optional<std::string>{"it is kept"}; });
  };
  const auto add = [&](sdk::catalog& types) {
    types.add(sdk::recipe_type({.name = "recipe.keeper", .summary = "Keeps.", .define = define}));
  };
  troupe::testing::recipe_fixture world{1, add, "/kept", "type: recipe.keeper"};
  auto& client = world.ensemble().client(world.ensemble().leader().value());
  REQUIRE(client.open());
  (void)client.create("/kept");
  for (const auto* path : {"/kept/a", "/kept/a/b"})
    REQUIRE(client.create(path) == error_code::ok);
  CHECK(client.remove("/kept/a/b") == error_code::no_auth);
}

}  // namespace unchecked_recipes
