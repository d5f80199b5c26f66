// A member whose disk hangs, or is full, while the others go on.
#include <catch2/catch.hpp>

#include <cstdint>
#include <string>
#include <utility>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {
namespace {

/// Server 3 follows server 1, too, so that a quorum does not need the disk of server 1.
void admit_three(script& it) {
  it.core.link_up(three);
  it.hears(three, join{1, 1, {}, true, false, true});
  it.hears(three, epoch_promised{2, false, 1, {}, {}, {}});
  it.locates({}, std::nullopt);
  REQUIRE(it.hears(three, leader_accepted{2}) == "ping to 3, commit to 3");
}

/// Server 2 follows server 1 in epoch 2.
void follow(script& it) {
  it.promises();
  it.hears(one, new_leader{2, {}, 0});
  it.writes({2, 2, true, true});
  REQUIRE(it.hears(one, commit{{}, {}}) == "serve");
}

/// Ticks now and three seconds later, which is more than the write of an epoch may take.
std::string wait_for_epoch_write(script& it, monotonic_time& now) {
  it.core.tick();
  now = now + 3s;
  it.core.at(now);
  it.core.tick();
  return it.does();
}

/// So that a few megabytes are too much.
void bear_little(sdk::catalog& types) {
  sdk::catalog changed;
  for (const auto* known : types.all()) {
    auto type = *known;
    for (auto& option : type.options)
      if (option.name == "max_unlogged_bytes") option = std::move(option).by_default(1 << 20);
    changed.add(std::move(type));
  }
  types = std::move(changed);
}

}  // namespace

TEST_CASE("zab: a leader whose disk hangs while a quorum goes on hands over") {
  script it{one};
  it.leads();
  admit_three(it);
  it.core.proposed(2, {txn(2, 1)});
  it.does();
  it.hears(two, durable{zxid::of(2, 1)});
  CHECK(it.hears(three, durable{zxid::of(2, 1)}) == "commit to 2, commit to 3, deliver");
  it.core.tick();
  it.core.at(monotonic_time{4s});
  it.hears(two, pong{1});
  it.hears(three, pong{1});
  it.core.at(monotonic_time{6s});
  SECTION("and looks for a leader when the disk has everything") {
    it.core.tick();
    CHECK(it.does() == "alarm, leave to 2, leave to 3, serve no more");
    CHECK(it.said<leave>(two)->successor == three);
    it.core.tick();
    CHECK(it.does().empty());
    CHECK(it.persists(zxid::of(2, 1)) == "look");
  }
  SECTION("but a slow one that gets there is no reason") {
    it.persists(zxid::of(2, 1));
    it.core.tick();
    CHECK(it.does() == "ping to 2, ping to 3");
  }
}

TEST_CASE("zab: who follows without space serves on, and says nothing that is not durable") {
  script it{two};
  follow(it);
  it.core.space_changed(false);
  CHECK(it.hears(one, entries{{txn(2, 1)}}) == "append");
  CHECK(it.hears(one, commit{zxid::of(2, 1), {}}) == "deliver");
  it.core.space_changed(true);
  CHECK(it.does().empty());
  CHECK(it.persists(zxid::of(2, 1)) == "durable to 1");
}

TEST_CASE("zab: whom the leader named may be gone when the disk has everything") {
  script it{two};
  follow(it);
  it.core.link_up(three);
  it.hears(one, entries{{txn(2, 1)}});
  CHECK(it.hears(one, leave{"it stops", three}) == "serve no more");
  SECTION("but is joined if it is there") { CHECK(it.persists(zxid::of(2, 1)) == "join to 3"); }
  SECTION("and then another one is looked for") {
    it.core.link_down(three);
    CHECK(it.persists(zxid::of(2, 1)) == "look");
  }
}

TEST_CASE("zab: a successor without space keeps nobody waiting") {
  script it{two};
  follow(it);
  it.core.link_up(three);
  it.core.space_changed(false);
  CHECK(it.hears(one, leave{"it stops", two}) == "serve no more");
  it.core.received(three, {9, join{2, 2, {}, true, false, true}});
  it.core.tick();
  CHECK(it.does().empty());
  it.core.tick();
  CHECK(it.does() == "leave to 3");
}

TEST_CASE("zab: who has no space does not stand for election") {
  script it{two};
  SECTION("when it looks for a leader already") {
    it.core.start();
    CHECK(it.does() == "look");
    it.core.space_changed(false);
    CHECK(it.does() == "look");
    CHECK_FALSE(it.wanted<effect::look>()->eligible);
    it.core.elected(two);  // by who has not heard of it
    CHECK(it.does().empty());
    it.core.link_up(one);
    it.core.elected(one);  // what that one sent would not be logged
    CHECK(it.does().empty());
  }
  SECTION("when it was about to follow") {
    it.promises();
    it.core.space_changed(false);
    it.core.tick();
    CHECK(it.does() == "look");
    CHECK_FALSE(it.wanted<effect::look>()->eligible);
    it.core.tick();
    CHECK(it.does().empty());
  }
  it.core.space_changed(true);
  CHECK(it.does() == "look");
  CHECK(it.wanted<effect::look>()->eligible);
}

TEST_CASE("zab: a leader that gives up withdraws from the election if its disk hangs") {
  script it{one};
  it.leads();
  it.core.proposed(2, {txn(2, 1)});
  it.core.resign("it is asked to");
  it.does();
  it.core.tick();
  CHECK(it.does().empty());  // any disk takes its time
  SECTION("until that has everything") {
    it.core.at(monotonic_time{4s});
    it.core.tick();
    REQUIRE(it.does() == "look");
    CHECK_FALSE(it.wanted<effect::look>()->eligible);
    it.core.tick();
    CHECK(it.does().empty());
  }
  SECTION("and not if it is only at work") {}
  REQUIRE(it.persists(zxid::of(2, 1)) == "look");
  CHECK(it.wanted<effect::look>()->eligible);
}

TEST_CASE("zab: a candidate whose epoch write hangs withdraws once the others are a quorum") {
  script it{one};
  monotonic_time now{1s};
  it.core.start();
  it.core.elected(one);
  it.core.link_up(two);
  it.does();
  REQUIRE(it.hears(two, join{1, 1, {}, true, false, true}) == "write 2/1");
  CHECK(wait_for_epoch_write(it, now) == "ping to 2");
  it.hears(two, pong{1});
  it.core.link_up(three);
  REQUIRE(wait_for_epoch_write(it, now) == "ping to 2, look");
  CHECK_FALSE(it.wanted<effect::look>()->eligible);
  SECTION("and stands again when the write has finished") {
    it.core.elected(three);
    CHECK(it.does() == "leave to 2");
    REQUIRE(it.writes({2, 1, true, true}) == "look");
    CHECK(it.wanted<effect::look>()->eligible);
  }
  SECTION("and goes on if no other leader is elected") {
    CHECK(it.writes({2, 1, true, true}) == "new epoch to 2");
  }
}

TEST_CASE("zab: a follower with a slow disk withdraws only once until it has served") {
  script it{two};
  monotonic_time now{1s};
  it.core.start();
  it.core.link_up(one);
  it.core.link_up(three);
  it.core.elected(one);
  it.does();
  REQUIRE(it.hears(one, new_epoch{2, false}) == "write 2/1");
  CHECK(wait_for_epoch_write(it, now) == "look");
  it.writes({2, 1, true, true});
  REQUIRE(it.hears(one, new_leader{2, {}, 0}) == "write 2/2");
  CHECK(wait_for_epoch_write(it, now).empty());
  it.writes({2, 2, true, true});
  REQUIRE(it.hears(one, commit{{}, {}}) == "serve");
  it.hears(one, leave{"it stops", {}});
  it.core.elected(three);
  it.does();
  REQUIRE(it.hears(three, new_epoch{3, false}) == "write 3/2");
  CHECK(wait_for_epoch_write(it, now) == "look");
}

TEST_CASE("zab: what is committed but not durable stays in memory") {
  history log{zxid{}, 0};
  const encoded_txn both[] = {txn(2, 1), txn(2, 2)};
  REQUIRE(log.append(both));
  CHECK(log.commit(zxid::of(2, 2)).size() == 2);
  REQUIRE(log.after({}));
  CHECK(log.after({})->size() == 2);
  log.persisted(zxid::of(2, 1));
  CHECK_FALSE(log.after({}));
  CHECK(log.after(zxid::of(2, 1))->size() == 1);
  log.persisted(zxid::of(2, 2));
  CHECK(log.kept_bytes() == 0);
}

TEST_CASE("ensemble: who was started without space logs, and counts, when there is some") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble ensemble{3};
  REQUIRE(ensemble.start());
  const std::uint32_t victim = ensemble.leader() == 3U ? 2U : 3U;
  ensemble.crash(victim);
  REQUIRE(ensemble.client(1).create("/missed") == error_code::ok);
  // Enough for small files, and not for a segment of the log.
  auto& disk = ensemble.server(victim).disk();
  disk.set_capacity(32 << 10);
  ensemble.restart(victim);
  ensemble.run_for(2s);
  CHECK_FALSE(ensemble.client(victim).connected());
  disk.set_capacity(~std::uint64_t{0});
  REQUIRE(ensemble.run_until([&] { return ensemble.client(victim).connected(); }));
  ensemble.crash(1);
  CHECK(ensemble.client(victim).create("/counts") == error_code::ok);
}

TEST_CASE("ensemble: who is elected, and then cannot write its epoch, is not elected again") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble ensemble{GENERATE(range<std::uint64_t>(1, 6)), {.members = 5}};
  REQUIRE(ensemble.start());
  const auto leader = *ensemble.leader();
  const std::uint32_t favourite = leader == 5 ? 4 : 5;
  ensemble.run_for(1s);
  SECTION("for lack of space") {
    auto& disk = ensemble.server(favourite).disk();
    disk.set_capacity(disk.used_bytes());
  }
  SECTION("because its disk hangs") { ensemble.server(favourite).slow_workers(100h); }
  ensemble.crash(leader);
  CHECK(ensemble.run_until([&] { return ensemble.leader().has_value(); }, 1500ms));
}

TEST_CASE("ensemble: a restarted leader and a healthy follower do not wait for a hung disk") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble ensemble{GENERATE(range<std::uint64_t>(1, 4))};
  REQUIRE(ensemble.start());
  const auto leader = *ensemble.leader();
  const std::uint32_t hung = (leader + GENERATE(0U, 1U)) % 3 + 1;
  ensemble.run_for(1s);
  ensemble.server(hung).slow_workers(100h);
  ensemble.crash(leader);
  ensemble.run_for(200ms);
  REQUIRE_FALSE(ensemble.leader());
  ensemble.restart(leader);
  // Both waits together are shorter than init_limit.
  REQUIRE(ensemble.run_until([&] { return ensemble.leader().has_value(); }, 1700ms));
  CHECK(ensemble.client(leader).create("/written") == error_code::ok);
}

TEST_CASE("ensemble: an election ends although all disks are slow") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble ensemble{GENERATE(range<std::uint64_t>(1, 4)), {.members = 5}};
  REQUIRE(ensemble.start());
  for (std::uint32_t member = 1; member <= 5; ++member)
    ensemble.server(member).slow_workers(500ms);
  ensemble.crash(*ensemble.leader());
  CHECK(ensemble.run_until([&] { return ensemble.leader().has_value(); }, 30s));
}

TEST_CASE("ensemble: writes go on while the leader's disk hangs, and a follower takes over") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble ensemble{GENERATE(range<std::uint64_t>(1, 4))};
  REQUIRE(ensemble.start());
  const auto hung = *ensemble.leader();
  auto& client = ensemble.client(hung % 3 + 1);
  ensemble.server(hung).slow_workers(100h);
  REQUIRE(client.create("/large", std::string(500'000, 'x')) == error_code::ok);
  CHECK(ensemble.run_until([&] { return ensemble.leader().value_or(hung) != hung; }, 1500ms));
  CHECK(client.create("/later") == error_code::ok);
}

TEST_CASE("ensemble: a leader that has given up with a disk that hangs keeps nobody waiting") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble ensemble{GENERATE(range<std::uint64_t>(1, 6))};
  REQUIRE(ensemble.start());
  const auto leader = *ensemble.leader();
  ensemble.server(leader).slow_workers(100h);
  // More than it would write by itself.
  REQUIRE(ensemble.client(leader).create("/large", std::string(500'000, 'x')) == error_code::ok);
  const std::uint32_t others[] = {leader % 3 + 1, (leader + 1) % 3 + 1};
  for (const auto other : others)
    ensemble.crash(other);
  REQUIRE(ensemble.run_until([&] { return !ensemble.leader(); }));
  for (const auto other : others)
    ensemble.restart(other);
  REQUIRE(ensemble.run_until([&] { return ensemble.leader().has_value(); }, 10s));
  CHECK(ensemble.leader() != leader);
}

TEST_CASE("ensemble: who cannot log leaves when too much waits for that, and the others go on") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble ensemble{4, {.add = bear_little}};
  REQUIRE(ensemble.start());
  const std::uint32_t victim = ensemble.leader() == 3U ? 2U : 3U;
  auto& disk = ensemble.server(victim).disk();
  disk.set_capacity(disk.used_bytes());
  auto& client = ensemble.client(1);
  REQUIRE(client.create("/a") == error_code::ok);
  // More than `keep_bytes`, which are there for learners anyway.
  for (int i = 0; i < 40; ++i)
    REQUIRE(client.set("/a", std::string(100'000, 'x')) == error_code::ok);
  REQUIRE(ensemble.run_until([&] { return !ensemble.server(victim).running(); }));
  CHECK_THAT(ensemble.server(victim).failure(),
             Catch::Contains("the log cannot be written") && Catch::Contains("max_unlogged_bytes"));
  CHECK(client.create("/b", "written without it") == error_code::ok);
  disk.set_capacity(~std::uint64_t{0});
  REQUIRE(ensemble.heal());
  CHECK(ensemble.client(victim).get("/b") == "written without it");
}

}  // namespace troupe::broadcast::zab
