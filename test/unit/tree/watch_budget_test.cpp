/// The memory for watches is bounded, and the bound falls on the largest holders.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "test/unit/tree/fixture.hpp"

namespace troupe::tree::test {
namespace {

struct bounded_watch_table {
  static constexpr std::uint64_t limit = 4 << 20;

  bounded_watch_table() { table.set_max_bytes(limit); }

  /// Adds watches until one is refused, or until they must have exceeded the limit.
  std::size_t flood(watcher_id watcher, const identities& caller, std::size_t padding = 0) {
    const auto prefix = "/" + std::string(padding, 'p');
    std::size_t added = 0;
    while (added * (watch_budget::watch_bytes + padding) <= limit &&
           table.add(watcher, prefix + std::to_string(++paths), watch_data, caller))
      ++added;
    CHECK(table.budget().bytes() <= limit);
    return added;
  }

  const identities flooder = who({{"ip", "10.0.0.1"}}), neighbour = who({{"ip", "10.0.0.2"}});
  std::size_t paths = 0;
  watch_table table;
};

TEST_CASE_METHOD(bounded_watch_table, "watch budget: one connection leaves room for the others",
                 "[tree]") {
  flood({1, 1}, flooder, GENERATE(0U, 100'000U));
  CHECK(table.budget().bytes() > limit / 2);
  CHECK(table.budget().refusals() == 1);
  CHECK(table.budget().refused_client() == "ip:10.0.0.1");
  CHECK(flood({1, 2}, flooder) > 1000);
  CHECK(flood({1, 3}, neighbour) > 1000);
}

TEST_CASE_METHOD(bounded_watch_table, "watch budget: many connections count as one client",
                 "[tree]") {
  std::uint64_t connection = 0;
  while (connection < 160)
    flood({1, ++connection}, flooder);
  CHECK(table.add({1, ++connection}, "/modest", watch_data, flooder));
  while (connection < 5000)
    flood({1, ++connection}, who({{"ip", "10.0.0.1"}, {"digest", std::to_string(paths)}}));
  CHECK(table.budget().bytes() <= limit / 8 * 7);
  CHECK(flood({2, 1}, neighbour) > 1000);
  CHECK(flood({2, 2}, who({{"ip", "10.0.0.1"}, {"user", "ann"}})) > 100);
}

TEST_CASE_METHOD(bounded_watch_table, "watch budget: closed connections count until their sweep",
                 "[tree]") {
  for (std::uint64_t connection = 1; connection <= 20; ++connection) {
    flood({1, connection}, flooder);
    table.remove_all({1, connection});
  }
  CHECK(table.size() * watch_budget::watch_bytes <= limit);
  CHECK(flood({2, 1}, neighbour) > 1000);
  table.remove_lane(2);
  while (table.needs_sweep())
    table.sweep();
  CHECK(table.budget().bytes() == 0);
}

TEST_CASE_METHOD(bounded_watch_table, "watch budget: events and removals release the memory",
                 "[tree]") {
  const watcher_id watcher{1, 1};
  REQUIRE(table.add(watcher, "/a", watch_data, flooder));
  table.set_max_bytes(1);
  CHECK(table.add(watcher, "/a", watch_child, flooder));
  CHECK_FALSE(table.add(watcher, "/b", watch_data, flooder));
  CHECK(table.path_count() == 1);
  CHECK(table.take_data("/a") == std::vector{watcher});
  CHECK(table.budget().bytes() == watch_budget::watch_bytes + 2);
  CHECK(table.remove(watcher, "/a", watch_selector::any));
  CHECK(table.budget().bytes() == 0);
}

TEST_CASE("watch budget: every read reports its refused watch, except in an unlimited lane",
          "[tree]") {
  tree_options options;
  options.max_watch_bytes = 1;
  fixture f{options};
  f.write(create("/a"));
  set_watches_op again;
  again.data = {"/a"};
  again.exist = {"/absent"};
  again.child = {"/deleted"};
  const std::vector<read_op> reads{exists_op{"/absent", true}, get_data_op{"/a", true},
                                   get_children_op{"/a", true},
                                   add_watch_op{"/a", watch_mode::persistent}, again};
  for (const auto& op : reads) {
    const auto result = f.read(op);
    CHECK(result.error == error_code::quota_exceeded);
    CHECK(result.limit == 1);
    CHECK(result.data.view().find("max_watch_bytes") != std::string::npos);
  }
  CHECK(f.events() == std::vector<std::string>{"changed /a 1", "deleted /deleted 1"});
  CHECK(f.tree_.watches().size() == 0);
  CHECK(f.read(get_data_op{"/absent", true}).error == error_code::no_node);
  CHECK(f.read(get_data_op{"/a"}).error == error_code::ok);

  f.tree_.set_unlimited_lane(lane, true);
  CHECK(f.read(get_data_op{"/a", true}, {}, 2).error == error_code::ok);
  CHECK(f.tree_.watches().size() == 1);
}

}  // namespace
}  // namespace troupe::tree::test
