// `report_objects` and `read_findings`, on three simulated servers.
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <catch2/catch.hpp>

#include <troupe/sdk/findings.hpp>
#include <troupe/testing/recipe_fixture.hpp>

namespace troupe::findings_tests {
namespace {

using namespace std::chrono_literals;
using texts_by_key = std::map<std::string, std::string>;

class findings_poller final : public sdk::leader_task {
public:
  findings_poller(sdk::leader_context& context, texts_by_key& seen)
      : context_(context), seen_(seen) {
    poll();
  }

private:
  void poll() {
    sdk::read_findings(context_, [this](const auto& findings) {
      seen_.clear();
      for (const auto& found : findings)
        seen_[found.key] = health::full_text(found);
      next_ = context_.start_timer(1s, [this] { poll(); });
    });
  }

  sdk::leader_context& context_;
  texts_by_key& seen_;
  sdk::timer next_;
};

TEST_CASE("trouble counts after its grace, and a new leader keeps reporting it", "[findings]") {
  texts_by_key seen;
  std::string state = "first";
  const auto define = [&](sdk::recipe& recipe) {
    sdk::report_objects(recipe, {"shop_late", "late orders", "ship them"},
                        [&](sdk::txn&, const std::string& name) {
                          if (name == "corrupt")
                            sdk::txn::refuse(error_code::bad_arguments, "corrupt");
                          return sdk::object_trouble{.note = state, .grace = 20s, .state = state};
                        });
    recipe.while_leading([&](sdk::leader_context& context) {
      return std::make_unique<findings_poller>(context, seen);
    });
  };
  const auto add_types = [&](sdk::catalog& types) {
    types.add(
        sdk::recipe_type({.name = "recipe.shop", .summary = "A shop.", .define = define}, {}, {}));
  };
  testing::recipe_fixture world{1, add_types, "/shop", "type: recipe.shop"};
  auto& ensemble = world.ensemble();
  const auto text_after = [&](milliseconds time) {
    ensemble.run_for(time);
    return seen["shop_late:/shop"];
  };
  CHECK(text_after(1s).empty());
  world.session(1);
  for (const auto* const path : {"/shop", "/shop/corrupt", "/shop/order"})
    REQUIRE(ensemble.client(1).create(path) == error_code::ok);
  CHECK(text_after(15s).empty());
  state = "second";
  CHECK(text_after(15s).empty());
  const std::string expected = "the mount /shop has late orders: 1; order (second)";
  CHECK(text_after(15s) == expected);

  const auto leader = ensemble.leader().value();
  ensemble.crash(leader);
  REQUIRE(
      ensemble.run_until([&] { return seen.contains("voter_missing:" + std::to_string(leader)); }));
  CHECK(text_after(2s) == expected);
}

}  // namespace
}  // namespace troupe::findings_tests
