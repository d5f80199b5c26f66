// Pages from the listing cache equal the pages made from all children.
#include <catch2/catch.hpp>

#include <algorithm>
#include <cstdint>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "actors/gateway/rpc/core/listing_cache.hpp"
#include "actors/gateway/rpc/core/listing_scan.hpp"
#include "actors/gateway/rpc/core/pages.hpp"

using namespace troupe;
using namespace troupe::rpc;

namespace {

constexpr std::uint64_t watcher = 7;

/// The znode /d, tracked by a cache.
struct tracked_directory {
  tracked_directory() {
    while (children.size() < listing_cache::min_children)
      children.insert(random_name());
    cache.track("/d", watcher, {});
  }

  std::string random_name() { return std::to_string(random() % 20'000); }
  /// Creates the child, or deletes it if it exists.
  void toggle(const std::string& name, bool notify = true) {
    const bool created = children.erase(name) == 0;
    if (created) children.insert(name);
    ++parent.cversion;
    ++parent.pzxid.value;
    const auto kind = created ? event_kind::node_created : event_kind::node_deleted;
    if (notify) cache.on_event(watcher, kind, "/d/" + name, parent.pzxid);
  }
  /// In descending order, so that the cache has to sort them.
  [[nodiscard]] name_list names() const {
    name_list all;
    for (auto name = children.rbegin(); name != children.rend(); ++name)
      all.push_back(*name);
    return all;
  }
  /// Scans the children in chunks of very different sizes, some of them empty.
  listing_scan scan(const list_op& request, bool for_index) {
    std::vector<name_list> chunks(20);
    const auto all = names();
    for (const auto name : all)
      chunks[std::min<std::size_t>(std::geometric_distribution<std::size_t>{}(random), 19)]
          .push_back(name);
    std::ranges::shuffle(chunks, random);
    listing_scan made;
    if (for_index) made.snapshot.emplace();
    for (auto& chunk : chunks)
      made.add(std::move(chunk), request);
    return made;
  }
  sorted_runs snapshot() { return *scan({"/d", "", "", 1}, true).snapshot; }
  void offer() { cache.offer("/d", snapshot(), parent, {}); }
  bool serves() { return cache.page({"/d", "", "", 1}, parent, {}).has_value(); }

  std::mt19937 random{1};
  std::set<std::string> children;
  troupe::stat parent;
  listing_cache cache;
};

}  // namespace

TEST_CASE("listing cache: pages follow changes before, during and after the snapshot") {
  tracked_directory d;
  d.toggle("before");
  auto snapshot = d.snapshot();
  const auto snapshot_stat = d.parent;
  d.toggle("during");
  d.cache.offer("/d", std::move(snapshot), snapshot_stat, {});
  for (int round = 0; round < 200; ++round) {
    for (int change = 0; change < 20; ++change)
      d.toggle(d.random_name());
    const auto prefix = d.random_name().substr(0, d.random() % 4);
    const auto after = round % 3 == 0 ? prefix : d.random_name();
    const std::uint32_t limit = round % 2 == 0 ? 3 : 3000;
    const list_op request{"/d", prefix, after, limit};
    const auto page = d.cache.page(request, d.parent, {});
    const auto expected = page_of(d.names(), request);
    REQUIRE(page);
    REQUIRE(page->names == expected.names);
    REQUIRE(page->more == expected.more);
    if (round % 5 != 0) continue;
    const auto scanned = d.scan(request, false).page;
    REQUIRE(scanned.names == expected.names);
    REQUIRE(scanned.more == expected.more);
  }
}

TEST_CASE("listing cache: an index that is out of date is dropped") {
  tracked_directory d;
  d.offer();
  d.cache.on_event(watcher, event_kind::node_created, "/d/1/grandchild", zxid{1});
  d.cache.on_event(watcher, event_kind::node_data_changed, "/d/1", zxid{1});
  REQUIRE(d.serves());
  SECTION("a missed event") {
    d.toggle("missed", false);
    d.toggle("received");
  }
  SECTION("another znode of the same name") { ++d.parent.czxid.value; }
  SECTION("too many changes") {
    for (const char letter : {'a', 'b'})
      d.toggle(std::string(listing_cache::max_change_bytes, letter));
  }
  CHECK_FALSE(d.serves());
  CHECK_FALSE(d.cache.has_index("/d"));
}

TEST_CASE("listing cache: an idle directory expires with its watcher") {
  tracked_directory d;
  d.offer();
  CHECK(d.cache.expire({listing_cache::max_idle}, false).empty());
  CHECK(d.cache.expire({2 * listing_cache::max_idle}, false) == std::vector{watcher});
  CHECK_FALSE(d.serves());
  CHECK(d.cache.wants("/d", listing_cache::min_children));
}
