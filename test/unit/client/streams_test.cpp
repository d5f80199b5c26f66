// Streams of the client library and copies kept from them, through crashes of servers.
#include <troupe/client/stream.hpp>

#include "test/unit/client/client_world.hpp"

using namespace troupe;
using namespace troupe::test;
using client::change_kind;
using client::stream_wish;

namespace {

struct stream_world : client_world {
  explicit stream_world(std::uint64_t seed, int members = 1) : client_world(seed, members) {
    open(20s);
  }
  client::stream_receiver receiver() {
    client::stream_receiver told;
    told.on_changes = [this](client::change_batch&& batch) -> kj::Promise<void> {
      for (const auto& one : batch.changes) {
        static constexpr const char* words[] = {"?",       "present", "created",
                                                "deleted", "data",    "acl"};
        changes.push_back(words[static_cast<int>(one.kind)] + (" " + one.path) +
                          (one.data.size() > 0 ? " " + std::string{one.data.view()} : ""));
      }
      return kj::READY_NOW;
    };
    told.on_end = [this](const client::stream_end& why) { end = why; };
    return told;
  }
  bool until_heard(std::size_t count) {
    return sim.run_until([&] { return changes.size() >= count; }, 60s);
  }
  void set(const std::string& path, const std::string& data) {
    REQUIRE(run(write_op{set_data_op{path, blob{data}}}).ok());
  }

  std::vector<std::string> changes;
  std::optional<client::stream_end> end;
};

}  // namespace

TEST_CASE("client streams: contents, then changes, through crashes of the server") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    stream_world world{seed};
    REQUIRE(world.run(world.create("/s", "0")).ok());
    REQUIRE(world.run(world.create("/s/a", "1")).ok());
    client::stream all{*world.session, {"/s", stream_wish::beginning::contents}, world.receiver()};
    REQUIRE(world.until_heard(2));
    CHECK(world.changes == std::vector<std::string>{"present /s 0", "present /s/a 1"});
    world.changes.clear();
    std::vector<std::string> expected;
    for (int i = 0; i < 30; ++i) {
      if (i % 10 == 5) world.restart(0);
      world.set("/s/a", std::to_string(i));
      expected.push_back("data /s/a " + std::to_string(i));
    }
    REQUIRE(world.run(write_op{delete_op{"/s/a"}}).ok());
    expected.emplace_back("deleted /s/a");
    REQUIRE(world.until_heard(expected.size()));
    CHECK(world.changes == expected);
    const auto newest = world.session->seen();
    REQUIRE(world.sim.run_until([&] { return all.through() >= newest; }, 60s));
    CHECK_FALSE(world.end);
  }
}

TEST_CASE("client streams: who is slow makes the server wait, who is wrong hears why") {
  stream_world world{6};
  REQUIRE(world.run(world.create("/s")).ok());
  auto told = world.receiver();
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> waiting;
  int batches = 0;
  told.on_changes = [&](client::change_batch&&) {
    ++batches;
    auto promise = kj::newPromiseAndFulfiller<void>();
    waiting.push_back(kj::mv(promise.fulfiller));
    return kj::mv(promise.promise);
  };
  client::stream slow{*world.session, {"/s"}, told};
  world.sim.run_for(1s);
  for (int i = 0; i < 5; ++i)
    world.set("/s", std::to_string(i));
  world.sim.run_for(1s);
  CHECK(batches == 1);
  waiting.back()->fulfill();
  REQUIRE(world.sim.run_until([&] { return batches == 2; }, 10s));
  CHECK_FALSE(world.end);

  client::stream future{*world.session,
                        {"/s", stream_wish::beginning::after, zxid{1'000'000'000'000}},
                        world.receiver()};
  REQUIRE(world.sim.run_until([&] { return world.end.has_value(); }, 30s));
  CHECK(world.end->overrun);
  world.end.reset();
  client::stream last{*world.session, {"/s"}, world.receiver()};
  const auto closed = world.session->close().eagerlyEvaluate(nullptr);
  REQUIRE(world.sim.run_until([&] { return world.end.has_value(); }, 30s));
  CHECK(world.end->why.what == client::fault::session_lost);
}

TEST_CASE("client streams: who is slow is told all that came before the overrun") {
  stream_world world{7};
  REQUIRE(world.run(world.create("/s")).ok());
  auto told = world.receiver();
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> waiting;
  std::vector<zxid> heard;
  told.on_changes = [&](client::change_batch&& batch) {
    for (const auto& one : batch.changes)
      heard.push_back(one.zxid);
    auto promise = kj::newPromiseAndFulfiller<void>();
    waiting.push_back(kj::mv(promise.fulfiller));
    return kj::mv(promise.promise);
  };
  client::stream slow{*world.session, {"/s"}, told};
  world.sim.run_for(1s);
  const auto first = world.session->seen().next();
  // More than the server keeps.
  for (int i = 0; i < 100; ++i)
    world.set("/s", std::string(100'000, 'x'));
  REQUIRE(waiting.size() == 1);
  waiting.front()->fulfill();
  waiting.clear();
  world.sim.run_for(1s);  // the server finds that it does not have what comes next
  CHECK_FALSE(world.end);
  while (!world.end) {
    REQUIRE(world.sim.run_until([&] { return !waiting.empty() || world.end.has_value(); }, 30s));
    for (auto& one : std::exchange(waiting, {}))
      one->fulfill();
  }
  CHECK(world.end->overrun);
  CHECK(heard.front() == first);
  CHECK(heard.back() == world.end->through);
  CHECK(heard.size() == world.end->through.value - first.value + 1);
  CHECK(slow.through() == world.end->through);
}

TEST_CASE("client mirror: it shows the tree, whichever server crashes") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    stream_world world{seed, 3};
    REQUIRE(world.run(world.create("/m", "")).ok());
    std::size_t told = 0;
    client::mirror copy{*world.session, "/m", [&](const std::string&) { ++told; }};
    std::map<std::string, std::string> truth{{"/m", ""}};
    for (int round = 0; round < 60; ++round) {
      const auto path = "/m/" + std::to_string(world.sim.random().below(8));
      if (round % 20 == 10) world.restart(world.sim.random().below(3));
      if (!truth.contains(path)) {
        REQUIRE(world.run(world.create(path, std::to_string(round))).ok());
        truth[path] = std::to_string(round);
      } else if (world.sim.random().below(2) == 0) {
        REQUIRE(world.run(write_op{delete_op{path}}).ok());
        truth.erase(path);
      } else {
        world.set(path, std::to_string(round));
        truth[path] = std::to_string(round);
      }
    }
    const auto newest = world.session->seen();
    REQUIRE(world.sim.run_until([&] { return copy.through() >= newest; }, 60s));
    std::map<std::string, std::string> shown;
    for (const auto& [path, node] : copy.nodes())
      shown[path] = node.data.view();
    CHECK(shown == truth);
    CHECK(copy.find("/m") != nullptr);
    CHECK(copy.find("/none") == nullptr);
    CHECK(told >= 60);
    CHECK(copy.why_ended().what == client::fault::none);
  }
}

TEST_CASE("client mirror: it is stale unless a stream updates it") {
  stream_world world{9};
  client::mirror copy{*world.session, "/m"};
  CHECK(copy.is_stale());
  REQUIRE(world.sim.run_until([&] { return !copy.is_stale(); }, 60s));
  CHECK(copy.through() != zxid{});
  const auto closed = world.session->close().eagerlyEvaluate(nullptr);
  CHECK(world.sim.run_until([&] { return copy.is_stale(); }, 60s));
}

TEST_CASE("client mirror: it has what is opened to its session") {
  stream_world world{8};
  auto how = world.how;
  how.credentials.push_back({"digest", "ada:secret"});
  client::session owner{
      client::environment{world.sim.network().host("owner"), world.sim.kj_timer(), 1}, how};
  const auto run = [&](write_op what) { REQUIRE(world.wait(owner.submit(std::move(what))).ok()); };
  run(client_world::create("/m"));
  run(create_op{"/m/hers", blob{"x"}, {{permission_all, {"auth", ""}}}});
  client::mirror copy{*world.session, "/m"};
  REQUIRE(world.sim.run_until([&] { return copy.find("/m") != nullptr; }, 60s));
  CHECK(copy.find("/m/hers") == nullptr);
  run(set_acl_op{"/m/hers", {{permission_all, {"world", "anyone"}}}});
  REQUIRE(world.sim.run_until([&] { return copy.find("/m/hers") != nullptr; }, 60s));
  CHECK(copy.find("/m/hers")->data == blob{"x"});
  // And what was done to it while it was closed again.
  run(set_acl_op{"/m/hers", {{permission_all, {"auth", ""}}}});
  REQUIRE(world.sim.run_until([&] { return copy.find("/m/hers") == nullptr; }, 60s));
  run(set_data_op{"/m/hers", blob{"y"}});
  run(set_acl_op{"/m/hers", {{permission_all, {"world", "anyone"}}}});
  REQUIRE(world.sim.run_until([&] { return copy.find("/m/hers") != nullptr; }, 60s));
  CHECK(copy.find("/m/hers")->stat.version == 1);
  CHECK(copy.find("/m/hers")->data == blob{"y"});
  CHECK(world.session->seen() >= copy.find("/m/hers")->stat.mzxid);
}
