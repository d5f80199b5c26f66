// When the thread of the actors polls for a sync of the log.
#include <catch2/catch.hpp>

#include "actors/storage/core/sync_pace.hpp"
#include "test/unit/storage/house.hpp"

namespace troupe::storage::test {
namespace {

using namespace std::chrono_literals;

sdk::option_values no_snapshots() {
  auto options = small_options();
  options.set("snapshot_transactions", std::int64_t{1000});
  return options;
}

/// Writes so many transactions that the disk is known. Returns the number of the newest.
std::uint32_t get_to_know_the_disk(house& home) {
  home.open();
  for (std::uint32_t i = 1; i <= sync_pace::trusted_after; ++i)
    home.after(one(i, i - 1));
  return sync_pace::trusted_after;
}

/// A transaction of clients who all write.
role_of::append bound(std::uint32_t counter) {
  auto message = one(counter, counter - 1);
  message.disk_bound = true;
  return message;
}

/// Empty if the status lacks the fact.
std::string status_fact(house& home, const std::string& name) {
  home.after(role::component::report_status{1});
  for (const auto& [key, value] : home.all.status.facts) {
    if (key == name) return value;
  }
  return {};
}

}  // namespace

TEST_CASE("a disk is quick after many quick syncs, until many slow ones or one very slow one",
          "[storage]") {
  sync_pace pace{500us};
  for (unsigned i = 0; i < sync_pace::trusted_after; ++i) {
    CHECK_FALSE(pace.is_quick());
    pace.took(499us);
  }
  CHECK(pace.is_quick());
  // Half as many quick ones make up for it, and a very slow one is as bad as many.
  CHECK(pace.is_quick());
  pace.took(1999us);
  for (unsigned i = 0; i < 6; ++i)
    pace.took(500us);
  CHECK(pace.is_quick());
  pace.took(500us);
  CHECK_FALSE(pace.is_quick());
  for (unsigned i = 0; i < sync_pace::trusted_after; ++i)
    pace.took(499us);
  CHECK(pace.is_quick());
  pace.took(2ms);
  CHECK_FALSE(pace.is_quick());
  sync_pace never{0us};
  for (unsigned i = 0; i < 2 * sync_pace::trusted_after; ++i)
    never.took(0us);
  CHECK_FALSE(never.is_quick());
}

TEST_CASE("clients who all write get a quick disk's answer by a poll", "[storage]") {
  testing::sim_disk disk{1};
  {
    house home{disk, wal_type(), no_snapshots()};
    const auto known = get_to_know_the_disk(home);
    auto jobs = home.workers.ran;
    // Who reads is not kept waiting for those who write.
    CHECK(home.after(one(known + 1, 0)).size() == 1);
    CHECK(home.workers.ran == ++jobs);
    CHECK(home.after(bound(known + 2)) == lines{"persisted " + to_text(zxid::of(1, known + 2))});
    CHECK(home.workers.ran == jobs);
  }
  disk.crash();
  house home{disk, wal_type(), no_snapshots()};
  home.after(role::component::start{});
  home.after(role_of::recover_next{});
  home.after(role_of::recover_next{});
  CHECK(home.after(role_of::recover_next{}) == lines{"end 0x100000012 start 2"});
}

TEST_CASE("a member's lone writer is polled for, after what waits for the thread", "[storage]") {
  testing::sim_disk disk{1};
  house home{disk, wal_type(), no_snapshots()};
  auto last = get_to_know_the_disk(home);
  const auto alone = [&] {
    auto message = bound(++last);
    message.alone = true;
    return message;
  };
  // Each round of the timers also starts a review of the retention, which is one job.
  home.timers.fire_all();
  home.run();
  auto jobs = home.workers.ran;
  const auto persisted = [&] { return lines{"persisted " + to_text(zxid::of(1, last))}; };
  CHECK(home.after(alone()).empty());
  home.timers.fire_all();  // the loop has nothing else to do
  CHECK(home.run() == persisted());
  CHECK(home.workers.ran == jobs + 1);

  // Two at once: somebody else writes, too, and will for a while.
  CHECK(home.after(alone()).empty());
  CHECK(home.after(alone()).empty());
  home.timers.fire_all();
  CHECK(home.run() == persisted());
  jobs = home.workers.ran;
  const auto told = home.after(alone());
  CHECK(told == persisted());
  CHECK(home.workers.ran == ++jobs);

  // What came during a worker's sync is for the worker, too.
  home.tell(alone());
  home.tell(alone());
  home.run();
  CHECK(home.workers.ran == jobs + 2);
}

TEST_CASE("one very slow sync, and the actors' thread polls no more", "[storage]") {
  testing::sim_disk disk{1};
  house home{disk, wal_type(), no_snapshots()};
  const auto known = get_to_know_the_disk(home);
  home.clock.step = 8ms;
  auto jobs = home.workers.ran;
  home.after(bound(known + 1));
  CHECK(home.workers.ran == jobs);
  home.after(bound(known + 2));
  CHECK(home.workers.ran == jobs + 1);
}

TEST_CASE("a sync that fails during a poll ends storage as any other", "[storage]") {
  testing::sim_disk disk{1};
  house home{disk, wal_type(), no_snapshots()};
  const auto known = get_to_know_the_disk(home);
  disk.fail_sync_after(0);
  CHECK(home.after(bound(known + 1)) == lines{"failed"});
  CHECK(home.after(bound(known + 2)).empty());
}

TEST_CASE("the actors' thread never writes, and reports how long a hung disk has taken",
          "[storage]") {
  testing::sim_disk disk{1};
  house home{disk, wal_type(), no_snapshots()};
  auto message = bound(get_to_know_the_disk(home) + 1);
  message.required_level = GENERATE(feature_level::none, min_level);
  const auto written = message.txns.front().zxid;
  const auto writes = disk.writes();
  home.workers.hangs = true;
  CHECK(home.after(std::move(message)).empty());
  home.clock.time += 7s;
  CHECK(status_fact(home, "sync_pending_ms") == "7000");
  CHECK(disk.writes() == writes);
  home.workers.hangs = false;
  CHECK(home.run() == lines{"persisted " + to_text(written)});
  CHECK(status_fact(home, "sync_pending_ms") == "0");
}

TEST_CASE("a write that waits for a segment counts as pending", "[storage]") {
  testing::sim_disk disk{1};
  house home{disk, wal_type(), no_snapshots()};
  home.open();
  home.workers.hangs = true;
  auto large = one(1, 0);
  large.txns.front().body = blob{std::string_view{std::string(20'000, 'x')}};
  CHECK(home.after(std::move(large)).empty());
  home.clock.time += 6s;
  CHECK(status_fact(home, "sync_pending_ms") == "6000");
  home.workers.hangs = false;
  CHECK(home.run() == lines{"persisted 0x100000001"});
  CHECK(status_fact(home, "sync_pending_ms") == "0");
}

TEST_CASE("the status has the longest slow sync of the last minute", "[storage]") {
  testing::sim_disk disk{1};
  house home{disk, wal_type(), no_snapshots()};
  auto last = get_to_know_the_disk(home);
  const auto sync_for = [&](nanoseconds time) {
    home.clock.step = time;
    home.after(one(++last, 0));
    home.clock.step = 0s;
  };
  sync_for(900ms);
  CHECK(status_fact(home, "last_slow_sync_ms").empty());
  sync_for(1500ms);
  home.clock.time += 30s;
  sync_for(1s);
  CHECK(status_fact(home, "last_slow_sync_ms") == "1500");
  home.clock.time += 30s;
  CHECK(status_fact(home, "last_slow_sync_ms") == "1000");
  home.clock.time += 30s;
  CHECK(status_fact(home, "last_slow_sync_ms").empty());
}

}  // namespace troupe::storage::test
