#include "test/unit/testing/scripted_recipe.hpp"

namespace troupe::test {
namespace {

TEST_CASE("waiting calls without a session do not use up a recipe's limit of pages") {
  recipe_script script;
  script.methods[0] = [](scripted_recipe&, const sdk::recipe_call&) { /* waits */ };
  script.page = [](scripted_recipe& recipe, const sdk::recipe_call& call) {
    recipe.answer(call.number, blob{"{}"});
  };
  scripted_world world{script};
  for (int i = 0; i < 10; ++i)
    world.begin(0, 1, {});
  auto& host = world.ensemble.host();
  const auto page = host.begin(1, {"/odd", {role::recipe::page_interface, 0, {}}, {}, {}});
  REQUIRE(world.ensemble.run_until([&] { return host.ended(page); }));
  CHECK(host.find(page)->error == error_code::ok);
}

}  // namespace
}  // namespace troupe::test
