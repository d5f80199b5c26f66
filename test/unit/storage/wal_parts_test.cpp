// Each part of storage.wal by itself, in states that are hard to reach through the actor.
#include "actors/storage/wal/directory_opener.hpp"
#include "actors/storage/wal/state_replay.hpp"
#include "test/unit/storage/wal_rig.hpp"

namespace troupe::storage::test {

TEST_CASE("job_runner: a job is pending until its result is delivered", "[storage][wal]") {
  wal_rig rig;
  auto& jobs = rig.context.jobs;
  int outcome = 0;
  jobs.run(lane::reads, [] { return 7; }, [&](int value) { outcome = value; });
  REQUIRE(rig.workers.run_one());
  CHECK(outcome == 0);
  CHECK_FALSE(jobs.is_idle());
  rig.run();
  CHECK(outcome == 7);
  const auto timer = jobs.after(nanoseconds{1}, [&] { outcome = 8; });
  CHECK(jobs.is_idle());
  rig.timers.fire_all();
  CHECK(outcome == 7);
  rig.run();
  CHECK(outcome == 8);
}

TEST_CASE("directory_opener: waits for space, and holds the lock until release", "[storage][wal]") {
  wal_rig rig{on_damage::replace};
  rig.disk.set_capacity(rig.disk.used_bytes() + 10);
  int opened = 0;
  directory_opener opener{rig.context, {1}, [&](const auto&) { ++opened; }};
  opener.open();
  rig.run();
  rig.fire_timers();
  CHECK(opened == 0);
  rig.disk.set_capacity(1'000'000);
  rig.fire_timers();
  CHECK(opened == 1);
  CHECK_FALSE(rig.disk.lock().ok());
  opener.release();
  CHECK(rig.disk.lock().ok());
}

TEST_CASE("state_replay: sends only on request, and ends once", "[storage][wal]") {
  wal_rig rig;
  state_replay replay{rig.context, [] { return messages::recovery::end{}; }};
  replay.begin(rig.recovered);
  CHECK(rig.run().empty());
  CHECK_FALSE(replay.has_ended());
  replay.request_next();
  CHECK(rig.run() == lines{"end 0x0 start 0"});
  CHECK(replay.has_ended());
  replay.request_next();
  CHECK_THAT(rig.failure, Catch::Contains("recover_next after the end"));
}

TEST_CASE("disk_monitor: runs one measurement at a time, and none in a stop", "[storage][wal]") {
  wal_rig rig;
  rig.monitor.publish();
  rig.monitor.publish();
  rig.run();
  CHECK(rig.workers.ran == 1);
  rig.persist(1);
  status_fields fields;
  rig.monitor.report_usage(fields);
  rig.monitor.report_encryption(fields);
  REQUIRE(fields.size() == 7);
  CHECK(fields[5].first == "free_bytes");
  fields.resize(4);
  CHECK(fields == status_fields{{"segments", "1"},
                                {"log_bytes", "4096"},
                                {"snapshots", "0"},
                                {"snapshot_zxid", "0x0"}});
  rig.context.stopping = true;
  rig.monitor.publish();
  CHECK(rig.context.jobs.is_idle());
}

TEST_CASE("space_reporter: space returns only when log and epochs have it", "[storage][wal]") {
  wal_rig rig;
  auto& space = rig.parts.space;
  space.update(space_reporter::source::log, false, "full");
  space.update(space_reporter::source::epochs, false, "full");
  space.update(space_reporter::source::log, true);
  CHECK(rig.run() == lines{"no space in sim/log"});
  space.update(space_reporter::source::epochs, true);
  CHECK(rig.run() == lines{"space"});
}

TEST_CASE("segment_supplier: retries a segment only after the interval", "[storage][wal]") {
  wal_rig rig;
  const auto supply = [&] {
    rig.parts.segments.prepare_if_needed();
    rig.run();
    rig.parts.segments.report_space();
    return rig.run();
  };
  rig.disk.set_capacity(rig.disk.used_bytes() + 10);
  CHECK(supply() == lines{"no space in sim/log"});
  rig.disk.set_capacity(1'000'000);
  CHECK(supply().empty());
  rig.fire_timers();
  CHECK(supply() == lines{"space"});
}

TEST_CASE("epoch_store: no request overtakes a retry, and a stop ends it", "[storage][wal]") {
  wal_rig rig;
  auto& epochs = rig.parts.epochs;
  rig.disk.fail_opens(EMFILE);
  epochs.write({2, 2});
  CHECK(rig.run() == lines{"no space in sim/log"});
  epochs.write({3, 3});
  CHECK_THAT(rig.failure, Catch::Contains("write_epochs before"));
  rig.disk.fail_opens(0);
  rig.context.stopping = GENERATE(false, true);
  CHECK(rig.fire_timers() == (rig.context.stopping ? lines{} : lines{"space", "epochs 2"}));
  CHECK(epochs.stored().accepted == (rig.context.stopping ? 0 : 2));
}

TEST_CASE("log_appender: polls for a sync only if it may block", "[storage][wal]") {
  wal_rig rig;
  auto& appender = rig.parts.appender;
  std::uint32_t counter = 0;
  while (counter < sync_pace::trusted_after)
    rig.persist(++counter);
  const auto write = [&](bool may_block) {
    auto message = one(++counter, 0);
    message.disk_bound = true;
    appender.append(message);
    appender.write_next(may_block);
    const bool wrote_at_once = rig.parts.directory.log.rests();
    rig.run();
    return wrote_at_once;
  };
  CHECK(write(true));
  CHECK_FALSE(write(false));
  CHECK(appender.statistics().reactor_syncs == 1);
  CHECK(appender.statistics().syncs == counter);

  // After a batch of two transactions, the writer does not count as alone.
  auto other = one(++counter, 0);
  appender.append(other);
  CHECK_FALSE(write(true));
  CHECK_FALSE(write(true));
}

TEST_CASE("log_appender: does not poll for the sync of a large batch", "[storage][wal]") {
  wal_rig rig;
  auto& appender = rig.parts.appender;
  std::uint32_t counter = 0;
  while (counter < sync_pace::trusted_after)
    rig.persist(++counter);
  const auto [bytes, polls] = GENERATE(table<std::size_t, unsigned>({{10'000, 1}, {20'000, 0}}));
  auto message = one(++counter, 0);
  message.txns.front().body = blob{std::string(bytes, 'x')};
  message.disk_bound = true;
  appender.append(message);
  rig.parts.segments.prepare_if_needed();
  rig.run();
  appender.write_next(true);
  rig.run();
  CHECK(appender.statistics().syncs == counter);
  CHECK(appender.statistics().reactor_syncs == polls);
}

TEST_CASE("history_changer: waits for the log, and restarts when it lacks space",
          "[storage][wal]") {
  wal_rig rig;
  auto& changes = rig.parts.changes;
  rig.persist(1);
  auto second = one(2, 0);
  rig.parts.appender.append(second);
  changes.truncate(zxid::of(1, 1));
  CHECK_FALSE(changes.begin_if_due());
  rig.parts.appender.write_next(false);
  CHECK_FALSE(changes.begin_if_due());
  rig.run();
  rig.disk.fail_opens(EMFILE);
  REQUIRE(changes.begin_if_due());
  CHECK(rig.run().empty());
  CHECK(changes.is_changing());
  rig.disk.fail_opens(0);
  SECTION("until it succeeds") {
    rig.fire_timers();
    REQUIRE(changes.begin_if_due());
    CHECK(rig.run() == lines{"truncated 0x100000001"});
    CHECK_FALSE(changes.is_pending());
  }
  SECTION("or leaves the log unmarked at a stop") {
    changes.abandon_if_stalled();
    CHECK(rig.parts.appender.is_closed());
    CHECK_FALSE(rig.disk.exists(clean_file));
  }
}

TEST_CASE("range_reader: a change drops reads and cached positions", "[storage][wal]") {
  wal_rig rig;
  auto& ranges = rig.parts.ranges;
  for (const std::uint32_t counter : {1, 2, 3})
    rig.persist(counter);
  ranges.read({1, zxid::of(1, 1), 1});
  rig.parts.changes.truncate(zxid::of(1, 1));
  ranges.describe(2);
  REQUIRE(rig.parts.changes.begin_if_due());
  CHECK(rig.run() == lines{"gone", "truncated 0x100000001"});
  ranges.send_due_descriptions();
  CHECK(rig.run() == lines{"described 0x100000001"});
  rig.persist(2);
  rig.persist(3);
  ranges.read({3, zxid::of(1, 2), 1000});
  CHECK(rig.run() == lines{"range 1"});
}

TEST_CASE("snapshot_taker: names a snapshot only once the log has its zxid", "[storage][wal]") {
  wal_rig rig;
  rig.persist(1);
  CHECK(rig.take_snapshot(2) == lines{"snapshot step"});
  CHECK_FALSE(rig.disk.exists(snapshot_path(zxid::of(1, 2))));
  CHECK(rig.persist(2) == lines{"persisted 0x100000002", "snapshot finished"});
  CHECK(rig.disk.exists(snapshot_path(zxid::of(1, 2))));
  rig.parts.snapshots.on_history_replaced(zxid::of(1, 9));
  CHECK(rig.take_snapshot(9) == lines{"snapshot failed"});
}

TEST_CASE("snapshot_transfers: a snapshot outlives retention until release", "[storage][wal]") {
  enable_audits();
  wal_rig rig;
  auto& transfers = rig.parts.transfers;
  const auto advance = [&](std::uint32_t counter) {
    rig.persist(counter);
    rig.take_snapshot(counter);
  };
  advance(1);
  transfers.open(1, {});
  transfers.open(2, zxid::of(1, 2));
  CHECK(rig.run() == lines{"reader 1 begins 0x100000001", "snapshot wanted", "reader 2 busy"});
  advance(2);
  CHECK(rig.disk.exists(snapshot_path(zxid::of(1, 1))));
  transfers.read_chunk(1, false);
  transfers.release(1);
  CHECK(rig.run().empty());
  advance(3);
  CHECK_FALSE(rig.disk.exists(snapshot_path(zxid::of(1, 1))));
}

TEST_CASE("snapshot_installer: ends the other users of the old history", "[storage][wal]") {
  wal_rig rig;
  rig.persist(1);
  rig.take_snapshot(1);
  rig.persist(2);
  rig.parts.transfers.open(1, {});
  rig.parts.snapshots.begin({zxid::of(1, 2), 7});
  rig.parts.installer.begin({zxid::of(1, 9), 7, 99});
  rig.run();
  rig.parts.installer.end();
  REQUIRE(rig.parts.changes.begin_if_due());
  CHECK(rig.run() == lines{"snapshot failed", "installed 0x100000009"});
  rig.parts.transfers.read_chunk(1, false);
  CHECK(rig.run() == lines{"reader 1 none"});
}

}  // namespace troupe::storage::test
