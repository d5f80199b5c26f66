#include <string>
#include <string_view>
#include <vector>

#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "actors/tree/core/state/node_finder.hpp"

TEST_CASE("tree: a finder agrees with lookups from the root, whatever it has looked up before",
          "[tree]") {
  using namespace troupe;
  // Names that begin with each other make a prefix of the text differ from an ancestor.
  const std::vector<std::string_view> names{"a", "ab", "abc", "b"};
  prng random{11};
  troupe::tree::node_store nodes;
  std::vector<troupe::tree::node*> all{&nodes.root()};
  while (all.size() < 200) {
    auto& parent = *all[random.below(all.size())];
    const auto name = names[random.below(names.size())];
    if (!nodes.child(parent, name))
      all.push_back(&nodes.insert(parent, name, node_kind::persistent, 0));
  }

  troupe::tree::node_finder finder{nodes};
  std::string path;
  int found = 0;
  for (int round = 0; round < 20'000; ++round) {
    if (random.chance(1, 3)) path = nodes.path_of(*all[random.below(all.size())]);
    if (random.chance(1, 2)) path.resize(random.below(path.size() + 1));
    if (random.chance(1, 2)) path += '/';
    if (random.chance(1, 2)) path += names[random.below(names.size())];
    CAPTURE(round, path);
    const auto* const expected = nodes.find(path);
    REQUIRE(finder.find(path) == expected);
    if (expected != nullptr) ++found;
  }
  CHECK(found > 2000);
}
