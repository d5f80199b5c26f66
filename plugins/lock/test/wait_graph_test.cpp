/// What the look for rings costs where many wait, in steps.

#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include "core/wait_graph.hpp"

using namespace locks;

namespace {

constexpr auto how = dialect::curator;

/// Parties are numbers.
struct crowd {
  static party who(int number) { return {{1}, std::to_string(number)}; }
  static std::string claim_of(int number, claim_kind kind) {
    return claim_prefix(how, kind, claim_id(who(number), 1)) + "0000000001";
  }
  /// Those from `first` on, and before `end`, share the lock. Somebody has to wait for it.
  void read(const std::string& path, int first, int end) {
    std::vector<holder> all;
    for (int i = first; i < end; ++i)
      all.push_back({claim_of(i, claim_kind::read), {1}, {1}});
    graph.holds(path, how, all);
  }
  void wait(const std::string& path, int first, int end) {
    for (int i = first; i < end; ++i)
      graph.waits(++calls, who(i), path, claim_of(i, claim_kind::write));
  }
  /// Each of the first `end` has one permit.
  void have_permits(int end, std::int32_t total) {
    std::vector<std::string> leases;
    for (int i = 0; i < end; ++i)
      leases.push_back(lease_prefix(how, claim_id(who(i), 1)) + "0000000001");
    graph.permits("/locks/s", how, total, leases);
  }
  void want_permits(int end, std::int32_t count) {
    for (int i = 0; i < end; ++i) {
      const auto place = static_cast<std::int32_t>(++calls);
      graph.waits_for_permits(calls, who(i), {"/locks/s", std::to_string(place), place, count});
    }
  }
  std::optional<wait_graph::cycle> find(const std::string& path) {
    steps = {};
    return graph.find(path, calls, steps);
  }

  wait_graph graph;
  call_number calls = 0;
  step_budget steps;
};

TEST_CASE("many who have permits and want more are looked at together", "[rings]") {
  crowd c;
  for (int round = 0; round < 3; ++round)
    c.want_permits(90, 1);
  c.have_permits(100, 100);  // ten of them do not wait
  CHECK_FALSE(c.find("/locks/s"));
  CHECK(c.steps.spent() < 10 * c.calls);
}

TEST_CASE("a ring among many with permits is noticed, and is quickly confirmed", "[rings]") {
  crowd c;
  c.want_permits(1000, 2);
  c.have_permits(1000, 1000);
  const auto ring = c.find("/locks/s");
  REQUIRE(ring);
  CHECK(ring->youngest == c.calls);
  std::size_t nodes = 0;
  for (const auto& edge : ring->edges)
    nodes += 2 + edge.leases.size();
  CHECK(nodes < 4 * c.calls);
}

TEST_CASE("many readers that wait for many readers are looked at together", "[rings]") {
  crowd c;
  c.wait("/locks/c", 300, 600);
  c.read("/locks/c", 600, 900);
  c.wait("/locks/b", 0, 300);
  c.read("/locks/b", 300, 600);
  c.wait("/locks/a", 900, 901);
  c.read("/locks/a", 0, 300);
  CHECK_FALSE(c.find("/locks/a"));
  CHECK(c.steps.spent() < 10 * c.calls);
  c.wait("/locks/a", 899, 900);
  const auto ring = c.find("/locks/a");
  REQUIRE(ring);
  CHECK(ring->youngest == c.calls);
}

TEST_CASE("a ring elsewhere does not hide the one that is looked for", "[rings]") {
  crowd c;
  c.wait("/locks/b", 0, 1);  // leads into the ring of the second reader, and is no part of it
  c.wait("/locks/b", 1, 2);
  c.read("/locks/b", 2, 3);
  c.wait("/locks/c", 2, 3);
  c.read("/locks/c", 1, 2);
  c.wait("/locks/a", 3, 4);
  c.read("/locks/a", 0, 2);
  const auto ring = c.find("/locks/a");
  REQUIRE(ring);
  CHECK(ring->edges.size() == 2);
}

TEST_CASE("the look for rings ends when its steps are spent", "[rings]") {
  crowd c;
  c.want_permits(1, 2);
  c.have_permits(2, 2);
  // Who goes on is learned one by one, from the end of this chain.
  for (int i = 1; i < 2000; ++i) {
    const auto path = "/locks/" + std::to_string(i);
    c.wait(path, i, i + 1);
    c.read(path, i + 1, i + 2);
  }
  CHECK_FALSE(c.find("/locks/s"));
  CHECK(c.steps.spent() == step_budget::most);
}

}  // namespace
