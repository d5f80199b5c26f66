/// The parts of `storage.wal` without their actor: the test calls them, and starts their work.
#pragma once

#include "actors/storage/wal/parts.hpp"
#include "test/unit/storage/house.hpp"

namespace troupe::storage::test {

/// Gives deferred calls their turns.
class call_deliverer final : public sdk::pinned_actor {
public:
  call_deliverer(caf::actor_config& config, sdk::reactor_unit& home, job_runner& jobs)
      : sdk::pinned_actor(config, home, 0, {}), jobs_(jobs) {}
  caf::behavior make_behavior() override {
    return {[this](deferred_call& message) { jobs_.deliver(message); }};
  }

private:
  job_runner& jobs_;
};

/// An open, empty data directory in which epoch 1 is promised.
struct wal_rig {
  explicit wal_rig(on_damage policy = on_damage::stop) : damage(policy) {
    context.log_client = messages::log_client{client};
    context.snapshot_client = messages::snapshot_client{client};
    context.history_client = messages::history_client{client};
    parts.directory.log.promised(1);
  }
  ~wal_rig() {
    anon_send_exit(deliverer, caf::exit_reason::kill);
    anon_send_exit(client, caf::exit_reason::kill);
    run();
  }

  /// Runs all jobs and turns, and returns the messages that the parts have sent.
  lines run() {
    while (unit.run_one() || workers.run_one()) {
    }
    return std::exchange(received.lines, {});
  }
  lines fire_timers() {
    timers.fire_all();
    return run();
  }
  /// Makes transaction `counter` durable, uncommitted, in a batch of its own.
  lines persist(std::uint32_t counter) {
    auto message = one(counter, 0);
    parts.appender.append(message);
    parts.segments.prepare_if_needed();
    run();
    parts.appender.write_next(false);
    return run();
  }
  lines take_snapshot(std::uint32_t counter) {
    parts.snapshots.begin({zxid::of(1, counter), 7});
    parts.snapshots.end();
    return run();
  }

  const on_damage damage;
  testing::sim_disk disk{1};
  manual_timers timers;
  stepping_clock clock;
  counting_entropy entropy;
  manual_workers workers;
  kj::AsyncIoContext io = kj::setupAsyncIo();
  sdk::ports ports{
      clock, entropy, timers, workers, disk, io.provider->getNetwork(), io.provider->getTimer()};
  caf::actor_system_config config;
  caf::actor_system system{config};
  queue_unit unit{&system};
  told received;
  caf::strong_actor_ptr client = sdk::spawn_pinned<listener>(unit, received);
  std::string failure;  ///< The reason for which a part has failed the server.
  wal_context context{.ports = ports,
                      .settings = {.journal = {.first_segment_bytes = 4096, .segment_bytes = 8192},
                                   .snapshots_kept = 1,
                                   .damage = damage},
                      .metrics = wal_metrics{*sdk::metrics::unseen()},
                      .jobs = {ports, [this] { return handle<deferred_call>{deliverer}; }},
                      .fail = [this](std::string reason) { failure = std::move(reason); },
                      .drive = [](bool) {}};
  caf::strong_actor_ptr deliverer = sdk::spawn_pinned<call_deliverer>(unit, context.jobs);
  std::shared_ptr<recovery> recovered = recovery::open(disk, {1}, 77).value();
  disk_monitor monitor{context};
  backup_sender backups{ports, {}};
  wal_parts parts{context, {}, recovered->facts(), monitor, backups};
};

}  // namespace troupe::storage::test
