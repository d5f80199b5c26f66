// The component type that a typed recipe's description yields.
#include <algorithm>

#include <catch2/catch.hpp>

#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::sdk {

TEST_CASE("typed recipe: a reload restarts it for its own options, but not for the limits") {
  const auto type = recipe_type({.name = "recipe.sample",
                                 .summary = "A sample.",
                                 .options = {option_spec::bytes("size", "A size.").reloadable()}},
                                blob{}, blob{});
  const auto is_reloadable = [&type](const char* name) {
    const auto found = std::ranges::find(type.options, name, &option_spec::name);
    REQUIRE(found != type.options.end());
    return found->is_reloadable;
  };
  CHECK_FALSE(is_reloadable("size"));
  CHECK(is_reloadable("max_calls"));
}

}  // namespace troupe::sdk
