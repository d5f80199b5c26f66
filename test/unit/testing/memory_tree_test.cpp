/// The tree in memory answers as the server's.
#include <catch2/catch.hpp>

#include <stdexcept>

#include <troupe/testing/memory_tree.hpp>

using namespace troupe;
using troupe::testing::memory_tree;

TEST_CASE("memory tree: errors, versions and sequence numbers are the server's", "[testing]") {
  memory_tree tree;
  CHECK(tree.put("/a/b") == error_code::no_node);
  CHECK(tree.put("/a", "1") == error_code::ok);
  CHECK(tree.put("/a") == error_code::node_exists);
  CHECK(tree.put("/a//b") == error_code::no_node);
  CHECK(tree.put("/b/../c") == error_code::no_node);
  CHECK(tree.set_data("/a", blob{"2"}, 3) == error_code::bad_version);
  CHECK(tree.set_data("/a", blob{"2"}, 0) == error_code::ok);
  CHECK(tree.node("/a")->stat.version == 1);
  create_op op;
  op.path = "/a/n";
  op.sequential = true;
  CHECK(tree.create(op, {}).path == "/a/n0000000000");
  CHECK(tree.remove("/a/n0000000000", any_version) == error_code::ok);
  CHECK(tree.create(op, {}).path == "/a/n0000000001");
  CHECK(tree.remove("/a", any_version) == error_code::not_empty);
  CHECK(tree.children("/a") == std::vector<std::string>{"n0000000001"});
  CHECK(tree.children("/") == std::vector<std::string>{"a"});
}

TEST_CASE("memory tree: a transaction that throws leaves nothing", "[testing]") {
  memory_tree tree;
  const auto before = tree.next_zxid();
  CHECK_THROWS_AS(tree.run([](memory_tree& inside) -> int {
    (void)inside.create({"/a", {}, {}}, {});
    throw std::runtime_error("no");
  }),
                  std::runtime_error);
  CHECK_FALSE(tree.node("/a"));
  CHECK(tree.next_zxid() == before);
  CHECK(tree.changed().empty());
}

TEST_CASE("memory tree: ephemeral nodes go with their session", "[testing]") {
  memory_tree tree;
  const auto session = tree.open();
  CHECK(tree.put("/a", {}, session) == error_code::ok);
  CHECK(tree.put("/a/b") == error_code::no_children_for_ephemerals);
  CHECK(tree.put("/b", {}, {99}) == error_code::session_expired);
  tree.close(session);
  CHECK_FALSE(tree.node("/a"));
  CHECK_FALSE(tree.is_open(session));
  CHECK(tree.changed() == std::vector<std::string>{"/a"});
}

TEST_CASE("memory tree: a transaction over its budget restores nodes and parents", "[testing]") {
  memory_tree tree;
  tree.put("/a", "old");
  tree.put("/a/gone");
  const auto before = tree.node("/a")->stat;
  const auto decision = [](memory_tree& inside) {
    inside.set_data("/a", blob{"new"}, any_version);
    inside.erase("/a/gone");
    inside.put_sequential("/a/n");
    return inside.children("/a");  // One access, and one for the name.
  };
  CHECK_THROWS_AS(tree.run(decision, {.accesses = 4}), decision_over_budget);
  CHECK_THROWS_AS(tree.run(decision, {.bytes = 15}), decision_over_budget);
  CHECK(tree.node("/a")->data.view() == "old");
  CHECK((tree.node("/a")->stat == before));
  CHECK(tree.children("/a") == std::vector<std::string>{"gone"});
  CHECK(tree.run(decision, {5, 16}) == std::vector<std::string>{"n0000000001"});
  CHECK(tree.stats.max_accesses == 5);
}

TEST_CASE("memory tree: a page of children has no descendants", "[testing]") {
  memory_tree tree;
  for (const auto* path : {"/a", "/a/x", "/a-b", "/a-b/y", "/a0", "/b"})
    tree.put(path);
  CHECK(tree.children("/") == std::vector<std::string>{"a", "a-b", "a0", "b"});
  CHECK(tree.children_after("/", "a", 2) == std::vector<std::string>{"a-b", "a0"});
}
