#include "actors/tree/core/state/child_order.hpp"

#include <algorithm>
#include <set>
#include <string>

#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

namespace troupe::tree {
namespace {

constexpr auto step_names = child_order::names_per_step;

/// A parent whose children are also kept in a plain set.
struct ordered_parent {
  ordered_parent(node_store& store, child_order& indexes, std::string_view name, std::size_t count)
      : nodes(store), order(indexes),
        parent(store.insert(store.root(), name, node_kind::persistent, 0)) {
    while (model.size() < count)
      insert();
  }

  void insert() {
    const auto name = std::to_string(random.below(1'000'000));
    if (model.insert(name).second)
      order.inserted(parent, nodes.insert(parent, name, node_kind::persistent, 0));
  }
  /// Erases up to `count` siblings, from the one at `position` on.
  void erase(std::size_t position, std::size_t count) {
    node* child = nodes.first_child(parent);
    for (; child != nullptr && position > 0; --position)
      child = nodes.next_sibling(*child);
    for (; child != nullptr && count > 0; --count) {
      node& gone = *std::exchange(child, nodes.next_sibling(*child));
      model.erase(std::string{gone.name()});
      order.erasing(parent, gone);
      nodes.erase(gone);
    }
  }
  index_wait request(std::size_t allowance = 0) { return order.request(parent, allowance); }
  bool has_right_index() { return std::ranges::equal(order.of(parent), model); }

  node_store& nodes;
  child_order& order;
  node& parent;
  std::set<std::string> model;
  prng random{7};
};

struct ordered_store {
  std::size_t steps_until(const index_wait& wait) {
    std::size_t steps = 0;
    for (; !wait.expired() && steps < 100; ++steps)
      order.advance();
    return steps;
  }

  node_store nodes;
  child_order order{nodes};
  ordered_parent large{nodes, order, "large", 10 * step_names};
};

}  // namespace

TEST_CASE_METHOD(ordered_store, "child order: each step sorts a bounded number of names") {
  CHECK(steps_until(large.request()) == 10);
  CHECK_FALSE(order.is_building());
  CHECK(large.request().expired());
  CHECK(large.has_right_index());
}

TEST_CASE_METHOD(ordered_store, "child order: a decision's parents share its allowance") {
  ordered_parent first{nodes, order, "first", 60}, second{nodes, order, "second", 60};
  std::size_t allowance = 100;
  CHECK(order.request(first.parent, allowance).expired());
  CHECK_FALSE(order.request(second.parent, allowance).expired());
}

TEST_CASE_METHOD(ordered_store, "child order: a small build passes a large one") {
  ordered_parent small{nodes, order, "small", step_names};
  const auto earlier = large.request();
  CHECK(steps_until(small.request()) == 2);
  CHECK_FALSE(earlier.expired());
}

TEST_CASE_METHOD(ordered_store, "child order: children come and go during a build") {
  const auto wait = large.request();
  order.advance();
  SECTION("on both sides of its position") {
    for (int round = 0; round < 3; ++round) {
      large.erase(step_names - 10, step_names + 20);
      for (int i = 0; i < 100; ++i)
        large.insert();
      order.advance();
    }
    CHECK(steps_until(wait) < 10);
  }
  SECTION("all sorted ones go") {
    large.erase(0, step_names);
    CHECK(steps_until(wait) == 9);
  }
  SECTION("all unsorted ones go") { large.erase(step_names, SIZE_MAX); }
  SECTION("all go") {
    large.erase(0, SIZE_MAX);
    large.insert();
  }
  SECTION("a reader that cannot wait completes it") { CHECK(large.has_right_index()); }
  SECTION("the tree is replaced") { order.clear(); }
  CHECK(wait.expired());
  CHECK_FALSE(order.is_building());
  CHECK(large.has_right_index());
}

}  // namespace troupe::tree
