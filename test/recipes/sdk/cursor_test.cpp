// The stored position of a recipe that follows the tree.
#include <catch2/catch.hpp>

#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <troupe/base/znode_path.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "schemas/tickets.capnp.h"

namespace tickets::cursor_test {
namespace {

namespace sdk = troupe::sdk;

/// Lists the changed children of /watched below `seen`. A call of `supply` stores `cursor`.
void define_follower(sdk::recipe& recipe, const std::shared_ptr<std::string>& cursor) {
  recipe.serve(&Tickets::Client::supplyRequest, [cursor](sdk::txn& txn, auto, auto) {
    txn.put(txn.private_root(true) / troupe::private_znodes::cursor, *cursor);
  });
  recipe.on_tree_changes(
      [](sdk::txn&) { return std::set<std::string>{"/watched"}; },
      [](sdk::txn& txn, std::span<const sdk::change> changes) {
        for (const auto& change : changes)
          if (change.path.starts_with("/watched/"))
            txn.ensure(txn.mount() / "seen" / troupe::base_name(change.path));
        return changes.size();
      },
      [](sdk::txn&, troupe::zxid, std::span<const troupe::role::tree::lost_changes>) {});
}

}  // namespace

TEST_CASE("a cursor of release 0.2.0 counts the changes of the whole tree") {
  const auto cursor = std::make_shared<std::string>();
  const auto add_types = [cursor](sdk::catalog& types) {
    types.add(sdk::recipe_type(
        {.name = "recipe.follower",
         .summary = "Follows a subtree.",
         .define = [cursor](sdk::recipe& recipe) { define_follower(recipe, cursor); }}));
  };
  troupe::testing::recipe_fixture world{1, add_types, "/follower", "type: recipe.follower"};
  world.session(1);
  auto& client = world.ensemble().client(1);
  for (const auto* path : {"/other", "/watched", "/watched/handled", "/watched/next"})
    REQUIRE(client.create(path) == troupe::error_code::ok);
  const auto first = client.read(troupe::exists_op{"/other"}).value().stat.czxid;

  // It has a zxid and the number of handled changes behind that zxid, but no index.
  *cursor = std::to_string(first.value - 1) + " 3";
  REQUIRE(world.call(&Tickets::Client::supplyRequest, {}, [](auto) {}).error ==
          troupe::error_code::ok);
  world.run_for(std::chrono::seconds{2});
  CHECK(client.children("/follower/seen") == std::vector<std::string>{"next"});
}

}  // namespace tickets::cursor_test
