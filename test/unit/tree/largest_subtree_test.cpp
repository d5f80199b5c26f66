// Which subtree the server names when the tree is nearly full.
#include "actors/tree/core/state/largest_subtree.hpp"

#include <string>
#include <string_view>

#include <catch2/catch.hpp>

namespace troupe::tree {
namespace {

TEST_CASE("tree: the largest subtree is found by bytes, also from a sample", "[tree][health]") {
  node_store nodes;
  CHECK(largest_subtree(nodes).empty());
  const auto add = [&](node& parent, const std::string& name, std::size_t bytes = 0) -> node& {
    auto& made = nodes.insert(parent, name, node_kind::persistent, 0);
    const std::string data(bytes, 'x');
    nodes.set_data(made, std::string_view{data});
    return made;
  };
  auto& many = add(nodes.root(), "many");
  auto& logs = add(add(nodes.root(), "app"), "logs");
  for (int number = 0; number < 50; ++number)
    add(many, std::to_string(number));
  for (int number = 0; number < 4; ++number)
    add(logs, std::to_string(number), 10'000);
  CHECK(largest_subtree(nodes) == "/app/logs");
  for (int number = 50; number < 10'000; ++number)
    add(many, std::to_string(number));
  CHECK(nodes.sample(4096).size() < 5000);
  CHECK(largest_subtree(nodes) == "/many");
}

}  // namespace
}  // namespace troupe::tree
