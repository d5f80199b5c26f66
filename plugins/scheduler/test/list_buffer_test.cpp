/// Entries of the ready index that a decision adds and removes again are never written.

#include <catch2/catch.hpp>

#include <algorithm>
#include <string>
#include <vector>

#include <troupe/base/prng.hpp>

#include "backlog_desk.hpp"
#include "decisions/nodes/list_buffer.hpp"

namespace scheduler_tests::buffered_lists {
namespace {

using trace = std::vector<std::vector<std::string>>;

/// Returns all results of random operations on two lists, and the znodes after each transaction.
trace random_operations(std::uint64_t seed, bool is_buffered) {
  const std::string root = "/lists", parent = root + "/class";
  troupe::prng random{seed};
  troupe::testing::memory_tree tree;
  tree.run([&](auto& on) { create_node(on, root, {}); });
  std::vector<std::string> entries;
  std::uint64_t serial = 0;
  trace seen;
  const auto operate = [&](list_buffer& lists, std::uint64_t appends_in_ten) {
    const auto list = parent + "/" + std::to_string(random.below(8) / 7);
    if (entries.empty() || random.below(10) < appends_in_ten) {
      if (!tree.node(parent)) create_node(tree, parent, {});
      const auto name = std::to_string(random.below(10));
      entries.push_back(lists.append(list, name + "." + std::to_string(++serial)));
      seen.push_back({entries.back()});
    } else {
      std::swap(entries[random.below(entries.size())], entries.back());
      lists.remove(entries.back(), root);
      entries.pop_back();
    }
    std::size_t accesses = 0;
    seen.push_back(lists.first_of(list, 1 + random.below(200), accesses));
    seen.push_back(lists.lists_in(parent));
    seen.push_back(tree.children(root));
  };
  for (int transaction = 0; transaction < 12; ++transaction) {
    tree.run([&](auto& on) {
      list_buffer lists{on};
      if (is_buffered) lists.open();
      const auto appends_in_ten = random.below(11);
      for (auto left = random.below(seed % 2 == 0 ? 8 : 300); left > 0; --left)
        operate(lists, appends_in_ten);
      lists.flush();
    });
    auto& nodes = seen.emplace_back();
    for (const auto& [path, node] : tree.contents().nodes)
      nodes.push_back(path + "=" + std::string{node.data.view()});
  }
  return seen;
}

TEST_CASE("buffered lists have the paths, the order and the znodes of unbuffered ones") {
  const auto seed = GENERATE(range(0U, 40U));
  CAPTURE(seed);
  const bool are_equal = random_operations(seed, true) == random_operations(seed, false);
  CHECK(are_equal);
}

TEST_CASE_METHOD(backlog_desk, "a backlog's runs go straight into the free slots", "[backlog]") {
  start_many("r", 100);
  worker("w", 1, "slots: 50");
  pass(1);
  CHECK(assign().given_out == 50);
  const auto is_new_entry = [](const auto& change) {
    const auto& [is_deleted, path] = change;
    return !is_deleted && path.starts_with("/tasks/eu/ready/") && path.ends_with(".a");
  };
  CHECK(std::ranges::count_if(tree.changes(), is_new_entry) == 0);
  CHECK(trigger().active_count() == 50);
}

}  // namespace
}  // namespace scheduler_tests::buffered_lists
