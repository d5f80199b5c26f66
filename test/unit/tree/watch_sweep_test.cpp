/// The watches of closed connections are removed in slices.

#include <cstddef>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "actors/tree/core/reading/watch_table.hpp"

namespace troupe::tree {
namespace {

struct crowded_watch_table {
  static constexpr std::size_t each = 3 * watch_table::slice_size;

  crowded_watch_table() {
    for (std::size_t i = 0; i < each; ++i) {
      for (const auto watcher : {first, second})
        table.add(watcher, "/n" + std::to_string(i), watch_data, {});
    }
    table.add(second, "/", watch_recursive, {});
    table.add(staying, "/n0", watch_data, {});
  }

  void sweep_all() {
    while (table.needs_sweep()) {
      const auto before = table.size();
      table.sweep();
      CHECK(before - table.size() <= watch_table::slice_size);
    }
  }

  const watcher_id first{1, 1}, second{1, 2}, staying{2, 1};
  watch_table table;
};

TEST_CASE_METHOD(crowded_watch_table, "watches: closing connections removes one slice at a time",
                 "[tree]") {
  const auto before = table.size();
  table.remove_lane(1);
  CHECK(table.size() == before - watch_table::slice_size);
  sweep_all();
  CHECK(table.size() == 1);
  CHECK(table.path_count() == 1);
  CHECK(table.watcher_count() == 1);
}

TEST_CASE_METHOD(crowded_watch_table, "watches: a closed connection gets no event before its sweep",
                 "[tree]") {
  table.remove_lane(1);
  CHECK(table.take_data("/n0") == std::vector{staying});
  for (std::size_t i = 1; i < each; ++i)
    REQUIRE(table.take_data("/n" + std::to_string(i)).empty());
  // New watches reuse the memory of the consumed ones, and the id of a closed connection.
  for (std::size_t i = 0; i < each; ++i)
    table.add(first, "/m" + std::to_string(i), watch_data, {});
  sweep_all();
  CHECK(table.size() == each);
  CHECK(table.take_data("/m0") == std::vector{first});
}

}  // namespace
}  // namespace troupe::tree
