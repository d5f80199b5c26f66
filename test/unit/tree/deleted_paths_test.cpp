// Whether a znode is known to be the first at its path.
#include <catch2/catch.hpp>

#include "test/unit/tree/reloading.hpp"

namespace troupe::tree::test {

TEST_CASE("a recreated znode never counts as the first, also after a snapshot", "[tree]") {
  const auto is_first = [](fixture& in, const char* path) {
    return in.read(get_data_op{path, false, true}).number == 1;
  };
  fixture before, after;
  for (const char* path : {"/a", "/a/b", "/a/b/c", "/a/steady", "/calm", "/calm/steady"})
    before.one(create(path));
  for (const char* path : {"/a/b/c", "/a/b"})
    before.one(delete_op{path});
  for (const char* path : {"/a/b", "/a/b/c"})
    before.one(create(path));
  reload(before, after);
  for (auto* const server : {&before, &after}) {
    CHECK_FALSE(is_first(*server, "/a/b"));
    CHECK_FALSE(is_first(*server, "/a/b/c"));
    CHECK(is_first(*server, "/calm/steady"));
  }
  CHECK(is_first(before, "/a/steady"));
}

}  // namespace troupe::tree::test
