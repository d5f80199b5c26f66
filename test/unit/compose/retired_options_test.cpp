// Options and values that deployment files of earlier releases may still have.
#include <optional>
#include <string>
#include <utility>

#include <catch2/catch.hpp>

#include "actors/broadcast/component.hpp"
#include "runtime/server/compose/plan_load.hpp"
#include "test/unit/config/toy_types.hpp"

namespace troupe::retired_option_tests {
namespace {

/// Returns the errors of a deployment with one more component. `broadcast.toy` has the options of
/// the real broadcast.
std::string errors_with(const std::string& component) {
  auto types = toys::types();
  sdk::component_type toy;
  toy.name = "broadcast.toy";
  toy.summary = "Orders nothing.";
  toy.gives = {"broadcast", 1};
  toy.options = broadcast::zab_type().options;
  types.add(std::move(toy));
  const std::string text = "troupe: 1\nnode: { id: 1, data_dir: ./d }\ncomponents:\n"
                           "  log: { type: storage.memory }\n  tree: { type: tree.znode }\n";
  const auto no_variables = [](const std::string&) { return std::optional<std::string>{}; };
  return compose::load_text("f", text + "  extra: { " + component + " }\n", {}, no_variables, types)
      .errors;
}

}  // namespace

TEST_CASE("retired options: max_level below the lowest level says what to do", "[compose]") {
  const auto level = std::to_string(GENERATE(3, 7));
  const auto errors = errors_with("type: broadcast.toy, max_level: " + level);
  CHECK_THAT(errors, Catch::Contains("max_level is " + level + ", but the lowest feature level"));
  CHECK_THAT(errors, Catch::Contains("set it to 8 or delete it"));
  CHECK_THAT(errors, !Catch::Contains("out of range"));
}

TEST_CASE("retired options: other values of max_level keep their meaning", "[compose]") {
  CHECK(errors_with("type: broadcast.toy, max_level: 8").empty());
  CHECK(errors_with("type: broadcast.toy, max_level: 9").empty());
  CHECK_THAT(errors_with("type: broadcast.toy, max_level: 70"), Catch::Contains("out of range"));
}

TEST_CASE("retired options: allow_downgrade passes only if it is false", "[compose]") {
  CHECK(errors_with("type: broadcast.toy, allow_downgrade: false").empty());
  CHECK_THAT(errors_with("type: broadcast.toy, allow_downgrade: true"),
             Catch::Contains("no longer has the option allow_downgrade"));
}

TEST_CASE("retired options: remembered_bytes passes with every value", "[compose]") {
  CHECK(errors_with("type: recipe.lock, mount: /l, remembered_bytes: 8MiB").empty());
  CHECK(errors_with("type: recipe.lock, mount: /l, remembered_bytes: 1KiB").empty());
}

}  // namespace troupe::retired_option_tests
