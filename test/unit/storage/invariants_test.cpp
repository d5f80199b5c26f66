// Each planted bug is a caller that breaks one rule of storage, and must trip that assertion.
#include "test/support/child_process.hpp"
#include "test/unit/storage/wal_rig.hpp"

namespace troupe::storage::test {
namespace {

struct planted_caller {
  const char* assertion;
  /// Starts with transaction 1 durable.
  void (*run)(wal_rig& rig, journal& log);
};

history_point point_at(std::uint32_t counter) { return {zxid::of(1, counter), 0}; }

/// Puts transaction 2 in flight.
void take_second(journal& log) {
  log.append(one(2, 0).txns, {});
  log.take_batch();
}

/// Returns a writer whose first batch has failed.
log_writer failed_writer(wal_rig& rig) {
  log_writer writer{rig.disk, 77, {}, {}};
  const auto segment = rig.parts.directory.keeper->prepare({9, 4096, {}}).value();
  rig.disk.fail_sync_after(0);
  writer.commit({one(1, 0).txns, {}, segment});
  return writer;
}

const planted_caller planted_callers[] = {
    {"exactly one batch is in flight",
     [](wal_rig&, journal& log) { log.written({log.durable_end(), {}}); }},
    {"never moves the end of the log back",
     [](wal_rig&, journal& log) {
       take_second(log);
       log.written({{1, 0}, {point_at(2)}});
     }},
    {"the durable history has no gaps",
     [](wal_rig&, journal& log) {
       take_second(log);
       log.written({log.durable_end(), {point_at(3)}});
     }},
    {"only appended transactions become durable",
     [](wal_rig&, journal& log) {
       take_second(log);
       log.written({log.durable_end(), {point_at(2), point_at(3)}});
     }},
    {"either durable or waiting",
     [](wal_rig&, journal& log) {
       take_second(log);
       log.written({log.durable_end(), {}});
     }},
    {"only a requested segment", [](wal_rig&, journal& log) { log.prepared({2, 4096, nullptr}); }},
    {"one snapshot is written at a time",
     [](wal_rig&, journal& log) {
       log.snapshot_begins(log.durable());
       log.snapshot_begins(log.durable());
     }},
    {"published only after its zxid is durable",
     [](wal_rig&, journal& log) {
       log.snapshot_begins(zxid::of(1, 2));
       log.snapshot_finished(1);
     }},
    {"never lengthens the history",
     [](wal_rig&, journal& log) { log.cut(point_at(2), log.durable_end()); }},
    {"zxids only grow",
     [](wal_rig&, journal& log) { known_history{log.history()}.add(point_at(1)); }},
    {"segment numbers only grow",
     [](wal_rig&, journal& log) { known_history{log.history()}.begin_segment({1, {}}, 1); }},
    {"only after the last one has succeeded",
     [](wal_rig& rig, journal&) { failed_writer(rig).commit({}); }},
    {"marked clean only after", [](wal_rig& rig, journal&) { failed_writer(rig).close({}); }},
    {"keeps a snapshot for the recovery",
     [](wal_rig& rig, journal&) { const housekeeper keeper{rig.disk, 77, 0}; }},
    {"only the next segment is enlarged",
     [](wal_rig& rig, journal&) {
       rig.parts.directory.keeper->prepare({3, 4096, prepared_segment{2, 0, nullptr}});
     }},
    {"a segment that recovery needs",
     [](wal_rig& rig, journal& log) {
       while (log.durable_end().segment < 2)
         rig.persist(log.durable().counter() + 1);
       rig.take_snapshot(log.durable().counter());
       rig.parts.directory.keeper->prepare({2, 100, {}});
     }},
    {"each job ends once",
     [](wal_rig& rig, journal&) { rig.context.jobs.deliver({[] {}, lane::files}); }},
    {"closes only after its last batch",
     [](wal_rig& rig, journal& log) {
       take_second(log);
       rig.parts.appender.close();
     }},
    {"no batch follows the mark",
     [](wal_rig& rig, journal&) {
       rig.parts.appender.close();
       rig.persist(2);
     }},
    {"moves only while no batch is written",
     [](wal_rig& rig, journal& log) {
       take_second(log);
       rig.parts.appender.continue_after({});
     }},
    {"changes only while the log is idle",
     [](wal_rig& rig, journal&) { rig.parts.changes.apply({}, {}); }},
    {"only a running change of the history can end",
     [](wal_rig& rig, journal&) { rig.parts.changes.end(); }},
    {"removed only with the whole history",
     [](wal_rig& rig, journal&) { rig.parts.transfers.invalidate(); }},
};

}  // namespace

TEST_CASE("storage: planted bugs trip the assertions", "[storage][wal]") {
  for (const auto& bug : planted_callers) {
    const auto outcome = troupe::test::in_child([&] {
      enable_audits();
      wal_rig rig;
      rig.persist(1);
      bug.run(rig, rig.parts.directory.log);
    });
    CAPTURE(bug.assertion, outcome.said);
    CHECK(outcome.aborted);
    CHECK(outcome.says(bug.assertion));
  }
}

}  // namespace troupe::storage::test
