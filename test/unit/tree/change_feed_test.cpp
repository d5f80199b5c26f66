#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include "actors/tree/change_reader.hpp"
#include "test/unit/tree/generator.hpp"
#include "test/unit/tree/reloading.hpp"

using namespace troupe;
using namespace troupe::tree::test;

namespace {

struct feed_world : fixture {
  static troupe::tree::tree_options with_window(std::size_t bytes) {
    troupe::tree::tree_options options;
    options.change_window_bytes = bytes;
    return options;
  }
  explicit feed_world(std::size_t bytes = 32 << 10) : fixture(with_window(bytes)) {
    for (const auto* path : {"/app", "/app/conf", "/app/busy", "/queues"})
      write(create(path));
    tree_.committed().set_mount("/queues", {});
    start = tree_.committed().applied();
  }

  void flood(const std::string& parent, std::size_t bytes = 1000) {
    for (int i = 0; i < 200; ++i)
      write(create(parent + "/n-", std::string(bytes, 'x'), node_kind::persistent, true));
  }
  role::tree::changes since(zxid after, const std::string& prefix,
                            std::vector<std::string> more = {}) const {
    role::tree::read_changes request;
    request.prefix = prefix;
    request.after = after;
    request.most_bytes = 1 << 30;
    request.more_prefixes = std::move(more);
    return troupe::tree::read_changes(tree_.committed(), tree_.changes(), request);
  }

  zxid start;
};

std::vector<std::string> feed_lines(const role::tree::changes& answer) {
  std::vector<std::string> lines;
  for (const auto& change : answer.changes) {
    lines.push_back(to_string(change.zxid) + " " + std::to_string(change.index) + " " +
                    change.path + " " + std::string{change.data.view()});
  }
  return lines;
}

}  // namespace

TEST_CASE("feed: a mount's traffic and large values evict no other changes", "[tree]") {
  feed_world server;
  server.write(set("/app/conf", "1"));
  server.flood("/queues");
  server.flood("/app/busy", 5000);
  CHECK(server.since(server.start, "/app/conf").changes.size() == 1);
  CHECK(server.since(server.start, "/queues").overrun);
  const auto both = server.since(server.start, "/queues", {"/app/conf"});
  CHECK_FALSE(both.overrun);
  CHECK(both.changes.at(0).path == "/app/conf");
  CHECK((both.lost.size() == 1 && both.lost.at(0).prefix == "/queues"));
}

TEST_CASE("feed: only a lost change of its own subtree overruns a reader", "[tree]") {
  feed_world server;
  server.flood("/app/busy");
  CHECK_FALSE(server.since(server.start, "/app/conf").overrun);
  const bool follows = GENERATE(false, true);
  if (follows) server.tree_.changes().follow("/app/conf", server.start);
  server.write(set("/app/conf", "1"));
  server.flood("/app/busy");
  CHECK(server.since(server.start, "/app/conf").overrun == !follows);
}

TEST_CASE("feed: many busy siblings give a quiet subtree no overrun", "[tree]") {
  const std::string parent = GENERATE("", "/app");
  feed_world server, restarted;
  for (int i = 0; i < 12; ++i)
    server.write(create(parent + "/busy" + std::to_string(i)));
  for (int i = 0; i < 2000; ++i)
    server.write(set(parent + "/busy" + std::to_string(i % 12), "x"));
  reload(server, restarted);
  for (const auto* member : {&server, &restarted}) {
    CHECK_FALSE(member->since(server.start, "/app/conf").overrun);
    for (int i = 0; i < 12; ++i)
      CHECK(member->since(server.start, parent + "/busy" + std::to_string(i)).overrun);
  }
}

TEST_CASE("feed: without a window, other subtrees still cause no overrun", "[tree]") {
  feed_world server{0};
  server.write(set("/app/busy", "1"));
  CHECK_FALSE(server.since(server.start, "/app/conf").overrun);
}

TEST_CASE("feed: a summary never hides a change", "[tree]") {
  generator random{GENERATE(range(std::uint64_t{1}, std::uint64_t{10}))};
  troupe::tree::change_summary history, block;
  std::vector<std::string> paths;
  while (paths.size() < 2000) {
    paths.push_back(random.path() + (random.chance(1, 2) ? "-" : "") +
                    std::to_string(random.below(40)) + (random.chance(1, 2) ? random.path() : ""));
    block.add_change(paths.back(), {paths.size()});
    if (random.chance(1, 10)) history.add(std::exchange(block, {}));
  }
  history.add(block);
  for (std::size_t i = 0; i < paths.size(); ++i)
    for (std::string_view path = paths[i]; path != "/"; path = parent_path(path))
      REQUIRE(history.newest(path).value > i);
}

TEST_CASE("feed: readers share long data", "[tree]") {
  feed_world server;
  server.write(set("/app/conf", std::string(5000, 'x')));
  const auto one = server.since(server.start, "/app"), other = server.since(server.start, "/");
  CHECK((one.changes.at(0).data.view().data() == other.changes.at(0).data.view().data()));
}

TEST_CASE("feed: a snapshot keeps followed changes with their ACLs", "[tree]") {
  feed_world server, restarted;
  server.tree_.changes().follow("/app/conf", server.start);
  auto closed = create("/app/conf/closed", "secret");
  closed.acl = {{permission_write, {"world", "anyone"}}};
  server.write(multi_op{{closed, set(closed.path, "secret too"), set("/app/conf", "open")}});
  server.write(set("/app/busy", "1"));
  reload(server, restarted);
  const auto kept = restarted.since(server.start, "/app/conf");
  CHECK(kept.changes.size() == 1);
  CHECK(feed_lines(kept) == feed_lines(server.since(server.start, "/app/conf")));
  CHECK(restarted.since(server.start, "/app/busy").overrun);
  CHECK_FALSE(restarted.since(server.start, "/queues").overrun);
}

TEST_CASE("feed: a subtree without a reader loses its window", "[tree]") {
  feed_world server;
  server.tree_.changes().follow("/app/conf", server.start);
  for (int i = 0; i < 2; ++i) {
    CHECK(server.tree_.changes().save().followed.size() == 1);
    server.now_.ms += 600'000;
    server.write(set("/app/conf", "1"));
  }
  CHECK(server.tree_.changes().save().followed.empty());
}

TEST_CASE("feed: an answer is complete or an overrun, whatever is followed or evicted", "[tree]") {
  generator random{GENERATE(range(std::uint64_t{1}, std::uint64_t{20}))};
  feed_world small{1024}, unlimited{1 << 26};
  small.tree_.committed().set_mount("/a/b", {});
  int complete = 0, overrun = 0;
  for (int step = 0; step < 1500; ++step) {
    const auto op = random.write();
    small.write(op, {});
    unlimited.write(op, {});
    const auto last = small.tree_.committed().applied();
    const zxid after{last.value - random.below(1 + last.value - small.start.value)};
    const auto path = random.path();
    if (random.chance(1, 50)) small.tree_.changes().follow(path, after);
    if (random.chance(9, 10)) continue;
    feed_world restarted{1024};
    reload(small, restarted);
    for (const auto* server : {&small, &restarted}) {
      const auto answer = server->since(after, path);
      ++(answer.overrun ? overrun : complete);
      if (!answer.overrun) REQUIRE(feed_lines(answer) == feed_lines(unlimited.since(after, path)));
    }
    REQUIRE(small.tree_.changes().bytes() <= 5 * 1024);
  }
  CHECK((complete > 0 && overrun > 0));
}
