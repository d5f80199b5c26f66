#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "test/unit/local_gateway/local_world.hpp"
#include "test/unit/tree/decisions.hpp"

namespace troupe::local::test {
namespace {

/// Three recipes on one server. A decision takes its time by moving the wall clock.
struct recipes_in_turns {
  recipes_in_turns() {
    for (auto* const recipe : {&first, &second, &fast}) {
      REQUIRE(all.until(*recipe, "attached"));
      const auto mount = "/" + std::to_string(recipe->client);
      recipe->gateway.send(coordinator::guard_mount{recipe->client, mount, nullptr});
      recipe->transact(0, tree::test::decide([](decision_tree&) { return blob{}; }).what);
      REQUIRE(all.until(*recipe, "transacted 0 OK "));
    }
  }

  /// Asks for a decision that appends `letter` to `runs`, and answers with its position there.
  void ask(const script& recipe, std::uint64_t token, char letter, milliseconds cost) {
    const auto run = [this, letter, cost](decision_tree&) {
      all.server.clock().suspend(cost);
      runs += letter;
      return blob{std::to_string(runs.size())};
    };
    recipe.transact(token, tree::test::decide(run).what);
  }
  bool until_runs(std::size_t count) {
    return all.world.run_until([&] { return runs.size() >= count; }, 60s);
  }

  script first, second, fast;
  std::string runs;
  local_world all{{&first, &second, &fast}};
};

}  // namespace

TEST_CASE_METHOD(recipes_in_turns, "expensive recipes alternate, and a fast one passes them",
                 "[local_gateway][decision_turns]") {
  for (std::uint64_t token = 1; token <= 3; ++token)
    ask(first, token, 'a', 500ms);
  for (std::uint64_t token = 1; token <= 3; ++token)
    ask(second, token, 'b', 500ms);
  REQUIRE(until_runs(1));
  ask(fast, 1, '.', 0ms);
  ask(fast, 2, '.', 0ms);
  REQUIRE(until_runs(8));
  CHECK(runs == "ab..abab");
}

TEST_CASE_METHOD(recipes_in_turns, "skipped decisions run once each, and in their order",
                 "[local_gateway][decision_turns]") {
  constexpr std::uint64_t count = 600;
  auto expected = first.log;
  std::uint64_t asked = 0;
  const auto ask_next = [&] {
    ++asked;
    ask(first, asked, 'a', asked % 50 == 7 ? 150ms : asked % 3 == 0 ? 9ms : 0ms);
    expected.push_back("transacted " + std::to_string(asked) + " OK " + std::to_string(asked));
  };
  first.then = [&](const std::string&) {
    if (asked < count) ask_next();
  };
  while (asked < count / 2)
    ask_next();
  REQUIRE(all.until(first, "transacted 600 OK 600"));
  CHECK(first.log == expected);
}

TEST_CASE_METHOD(recipes_in_turns, "the decisions of a fast recipe stay in one batch",
                 "[local_gateway][decision_turns]") {
  const auto began = all.server.clock().now();
  for (std::uint64_t token = 1; token <= 50; ++token)
    ask(fast, token, '.', 1ms);
  REQUIRE(until_runs(50));
  CHECK(all.server.clock().now() == began);
}

TEST_CASE_METHOD(recipes_in_turns, "a recipe waits for a large index, and another one passes it",
                 "[local_gateway][decision_turns]") {
  constexpr int pages = 3, page_children = 3000;
  static_assert(pages * page_children > tree::child_order::names_per_decision);
  for (int page = 0; page < pages; ++page) {
    const auto fill = [page](decision_tree& tree) {
      tree.create(tree::test::create("/large"), {});
      for (int i = 0; i < page_children; ++i)
        tree.create(tree::test::create("/large/" + std::to_string(page * page_children + i)), {});
      return blob{std::to_string(page)};
    };
    first.transact(9, tree::test::decide(fill).what);
    REQUIRE(all.until(first, "transacted 9 OK " + std::to_string(page)));
  }

  const std::string reaction = GENERATE("passes it on", "returns", "refuses", "fails");
  INFO("at the tree's exception, the handler " << reaction);
  const auto list = [&](decision_tree& tree) {
    if (tree.create(tree::test::create("/once"), {}).error != error_code::ok) runs += '!';
    try {
      const auto names = tree.children_after("/large", "8998", 2);
      runs += 'L';
      return blob{names.at(0) + " " + names.at(1)};
    } catch (const decision_over_budget&) {
      runs += '-';
      if (reaction == "returns") return tree::test::text("nothing");
      if (reaction == "refuses") throw decision_refused{error_code::no_node, "no list"};
      if (reaction == "fails") throw std::logic_error{"no list"};
      throw;
    }
  };
  first.log.clear();
  first.transact(1, tree::test::decide(list).what);
  ask(first, 2, 'a', 0ms);
  ask(fast, 1, '.', 0ms);
  REQUIRE(all.until(first, "transacted 2 OK 4"));
  CHECK(runs == "-.La");
  CHECK(first.log == std::vector<std::string>{"transacted 1 OK 8999 9", "transacted 2 OK 4"});
}

}  // namespace troupe::local::test
