// The pure parts of `troupe top --paths`, `troupe top --all` and `troupe du`.
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include <troupe/base/path_sampler.hpp>
#include <troupe/base/prng.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/reading/subtree_walk.hpp"
#include "runtime/server/compose/busiest_paths.hpp"
#include "runtime/server/compose/members/usage_poll.hpp"
#include "test/unit/tree/fixture.hpp"

namespace troupe::usage_tests {
namespace {

using tree::test::create;

template <class Op>
struct request {
  Op op;
  session_id session{1};
  identities who = tree::test::who({{"ip", "10.0.0.1"}});
};
using reads = std::vector<request<read_op>>;
using writes = std::vector<request<write_op>>;
using row_counts = std::map<std::string, std::uint64_t>;

monotonic_time at_ms(std::int64_t ms) { return {milliseconds{ms}}; }

/// Returns the requests of each row by the name that `troupe top` prints.
row_counts rows_at(path_sampler& sampler, std::int64_t ms) {
  row_counts rows;
  for (const auto& row : compose::busiest_paths(sampler.window(at_ms(ms))))
    rows[row.path + (row.is_below ? "/*" : "")] = row.reads + row.writes;
  return rows;
}

struct measured_tree : tree::test::fixture {
  void add(const std::string& path, std::size_t bytes = 0) {
    REQUIRE(error(create(path, std::string(bytes, 'x'))) == error_code::ok);
  }
  std::unique_ptr<tree::subtree_walk> walk(const std::string& path, std::size_t limit) {
    return std::make_unique<tree::subtree_walk>(tree_.committed(), tree_.watches(),
                                                *tree_.committed().find(path), path, limit);
  }
  subtree_usage measure(const std::string& path, std::size_t limit) {
    const auto whole = walk(path, limit);
    REQUIRE(whole->advance(1'000'000));
    return whole->take_result();
  }
};

}  // namespace

TEST_CASE("paths: rare requests are counted exactly, and leave the window", "[usage]") {
  path_sampler sampler;
  sampler.add(at_ms(100), reads{{get_data_op{"/a"}}, {exists_op{"/a"}}, {list_sessions_op{}}});
  sampler.add(at_ms(1100), writes{{delete_op{"/a"}},
                                  {multi_op{{check_op{"/multi"}}}},
                                  {script_op{{{create_with_parents_op{create("/script"), {}}}}}},
                                  {tree::test::sequential("/queue/")},
                                  {sync_op{"/sync"}},
                                  {multi_op{}},
                                  {delete_op{"no slash"}},
                                  {delete_op{"/the server's own"}, {}, nullptr}});
  CHECK(rows_at(sampler, 1999) == row_counts{{"/a", 2}});
  CHECK(rows_at(sampler, 10'999) ==
        row_counts{{"/a", 3}, {"/multi", 1}, {"/script", 1}, {"/queue/*", 1}});
  CHECK(rows_at(sampler, 11'000).at("/a") == 1);
  CHECK(rows_at(sampler, 12'000).empty());
}

TEST_CASE("paths: a flood stays bounded, and shows its hot path, subtree and client", "[usage]") {
  path_sampler sampler;
  std::uint64_t user = 0;
  for (std::int64_t ms = 0; ms < 10'000; ms += 10) {
    reads batch;
    // A fixed gap between the samples could miss either kind of request.
    for (int pair = 0; pair < 32; ++pair) {
      batch.push_back({get_data_op{"/app/config"}, {pair % 4 == 0 ? 8U : 7U}});
      batch.push_back({get_data_op{"/app/users/" + std::to_string(++user) + "/name"}, {9}});
    }
    sampler.add(at_ms(ms), batch);
  }
  const auto window = sampler.window(at_ms(10'000));
  REQUIRE(window.size() == path_sampler::window_seconds);
  for (const auto& second : window)
    CHECK(second->samples.size() < path_sampler::max_samples);
  auto rows = compose::busiest_paths(window);
  REQUIRE(rows.size() == 2);
  if (rows[0].is_below) std::swap(rows[0], rows[1]);
  CHECK(rows[0].path == "/app/config");
  CHECK(rows[1].path == "/app/users");
  CHECK(rows[1].is_below);
  for (const auto& row : rows)
    CHECK(static_cast<double>(row.reads) == Approx(32'000).epsilon(0.15));
  REQUIRE(rows[0].clients.size() == 2);
  CHECK(rows[0].clients[0].session == session_id{7});
  CHECK(rows[0].clients[0].address == "10.0.0.1");
  CHECK(static_cast<double>(rows[0].clients[0].requests) == Approx(24'000).epsilon(0.15));

  sampler.add(at_ms(11'000), reads{{get_data_op{"/after"}}});
  CHECK(rows_at(sampler, 21'000) == row_counts{{"/after", 1}});
}

TEST_CASE("paths: each request is in one row, and long paths count for an ancestor", "[usage]") {
  path_sampler sampler;
  std::string deep;
  for (std::size_t level = 0; level < path_sampler::max_path_depth; ++level)
    deep += "/d";
  reads batch(90, {get_data_op{"/hot"}});
  for (const auto& path :
       {deep + "/x", deep + "/y/z", "/long/" + std::string(100'000, 'x'),
        "/long/" + std::string(300, 'y'), std::string{"/hot/a"}, std::string{"/hot/b/c"},
        std::string{"/rare/a"}, std::string{"//"}, "/" + std::string(300, 'z'), std::string{"/"}})
    batch.push_back({get_data_op{path}});
  sampler.add(at_ms(0), batch);
  CHECK(rows_at(sampler, 1000) ==
        row_counts{
            {"/hot", 90}, {"/hot/*", 2}, {deep + "/*", 2}, {"/long/*", 2}, {"//*", 3}, {"/", 1}});
}

TEST_CASE("paths: clients without a session differ by their address", "[usage]") {
  path_sampler sampler;
  const auto other = tree::test::who({{"ip", "10.0.0.2"}, {"user", "ann"}});
  const read_op op = get_data_op{"/a"};
  sampler.add(at_ms(0), reads{{op, {}}, {op, {}, other}, {op, {}, other}});
  const auto clients = compose::busiest_paths(sampler.window(at_ms(1000))).at(0).clients;
  REQUIRE(clients.size() == 2);
  CHECK(clients[0].address == "10.0.0.2");
  CHECK(clients[0].user == "user:ann");
  CHECK(clients[0].requests == 2);
}

TEST_CASE("top of members: a large document loses its last rows to fit a frame", "[usage]") {
  nlohmann::json document{{"member", 2}, {"mounts", {1, 2}}};
  for (int row = 0; row < 300; ++row)
    document["clients"].push_back({{"row", row}, {"user", std::string(5000, 'x')}});
  const auto text = compose::fitting_usage(blob{document.dump()});
  CHECK(text.size() <= client_exchange::max_usage_bytes);
  const auto sent = nlohmann::json::parse(text);
  CHECK(sent.at("clients").at(0).at("row") == 0);
  CHECK(sent.at("mounts") == document.at("mounts"));
}

TEST_CASE("du: the largest children, the others and the total add up", "[usage]") {
  measured_tree world;
  world.add("/app", 1);
  world.add("/app/small");
  world.add("/app/large");
  world.add("/app/large/a", 5000);
  world.add("/app/tiny");
  world.add("/app/" + std::string(2000, 'n'));
  for (const std::uint64_t connection : {1U, 2U})
    world.read(get_data_op{"/app/large/a", true}, {}, connection);
  world.read(get_children_op{"/app/tiny", true});

  const auto usage = world.measure("/app", 2);
  constexpr std::uint64_t node = tree::state::node_bytes;
  REQUIRE(usage.largest.size() == 2);
  CHECK(usage.largest[0].name == "large");
  CHECK(usage.largest[0].size == subtree_size{2, 10 + 12 + 5000 + 2 * node, 2});
  CHECK(usage.largest[1].is_name_cut);
  CHECK(usage.largest[1].name.size() == subtree_usage::max_name_bytes);
  CHECK(usage.other_children == 2);
  CHECK(usage.others == subtree_size{2, 10 + 9 + 2 * node, 1});
  CHECK(usage.total == subtree_size{6, 5 + 5022 + 2005 + 19 + 6 * node, 3});
  CHECK(world.measure("/app/tiny", 2).total == subtree_size{1, 9 + node, 1});
  CHECK(world.measure("/", 9).total.znodes == world.tree_.committed().nodes().size());
}

TEST_CASE("du: a slice is short in a wide and in a deep tree", "[usage]") {
  measured_tree world;
  const bool is_deep = GENERATE(false, true);
  std::string path = "/top";
  world.add(path);
  for (int number = 0; number < 300; ++number)
    world.add(path = is_deep ? path + "/d" : "/top/" + std::to_string(number));
  const auto walk = world.walk("/top", 1);
  int slices = 1;
  while (!walk->advance(10))
    ++slices;
  CHECK(slices >= 60);
  CHECK(walk->take_result().total.znodes == 301);
}

TEST_CASE("du: a znode that outlasts the walk counts once, whatever else changes", "[usage]") {
  prng random{GENERATE(range(std::uint64_t{0}, std::uint64_t{40}))};
  measured_tree world;
  std::vector<std::string> paths{"/top"};
  world.add("/top");
  const auto add_random = [&] {
    auto path = paths[random.below(paths.size())] + "/" + std::to_string(random.below(4));
    if (world.error(create(path)) == error_code::ok) paths.push_back(std::move(path));
  };
  for (int count = 0; count < 60; ++count)
    add_random();
  // Only the lasting znodes have a watch, so the count of watches shows which ones were visited.
  std::set<std::string> lasting;
  for (auto count = random.below(4); count > 0; --count) {
    for (std::string_view path = paths[random.below(paths.size())]; path != "/";
         path = parent_path(path))
      lasting.emplace(path);
  }
  for (const auto& path : lasting)
    world.read(get_data_op{path, true});

  const auto walk = world.walk("/top", 2);
  while (!walk->advance(1)) {
    for (const auto& path : paths)
      if (!lasting.contains(path) && random.chance(1, 6)) world.write(delete_op{path});
    add_random();
  }
  const auto usage = walk->take_result();
  CHECK(usage.total.watches == lasting.size());
  CHECK(usage.total.znodes <= paths.size());
  auto parts = usage.others;
  for (const auto& child : usage.largest)
    parts += child.size;
  CHECK(parts.znodes + 1 == usage.total.znodes);
}

}  // namespace troupe::usage_tests
