/// The state that the parts of `storage.wal` share.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include <troupe/base/text.hpp>
#include <troupe/roles/storage.hpp>
#include <troupe/sdk/ensemble_clock.hpp>

#include "actors/storage/core/journal.hpp"
#include "actors/storage/files/housekeeper.hpp"
#include "actors/storage/files/log_walk.hpp"
#include "actors/storage/files/recovery.hpp"
#include "actors/storage/files/segment_reader.hpp"
#include "actors/storage/wal/job_runner.hpp"
#include "actors/storage/wal_metrics.hpp"

namespace troupe::storage {

namespace messages = role::storage;

struct wal_settings {
  journal_settings journal;
  std::size_t snapshots_kept = 3;
  nanoseconds slow_sync = std::chrono::seconds{1};
  nanoseconds space_retry = std::chrono::seconds{1};
  nanoseconds reactor_sync = std::chrono::milliseconds{1};
  on_damage damage = on_damage::stop;
  bool direct_writes = true;
  bool compress = false;
  std::optional<std::string> key_file = {};
  retention_settings retention = {};
  /// Null only in tests, which then use the local wall clock.
  std::shared_ptr<const sdk::ensemble_clock> time = {};
};

/// A part's view of its actor. Only the actor changes these fields.
struct wal_context {
  sdk::ports& ports;
  const wal_settings settings;
  const wal_metrics metrics;
  job_runner jobs;
  /// Stops the server. The actor takes no further message, so it acknowledges nothing more.
  const std::function<void(std::string reason)> fail;
  /// Starts all work that a change has made possible. If `may_block`, the calling thread may poll
  /// for the sync of a small batch, for up to `reactor_sync`.
  const std::function<void(bool may_block)> drive;
  messages::log_client log_client = {};
  messages::snapshot_client snapshot_client = {};
  messages::history_client history_client = {};
  bool stopping = false;

  void fail_on_disk_error(const std::string& what, const sdk::io_error& error) const {
    fail(formatted("{}: {}; the server stops to protect its data. Start the server again when the "
                   "cause is fixed",
                   what, message_with_advice(error)));
  }
  void fail_on_bug(const std::string& what) const {
    fail(what + "; this is a bug in Troupe, please report it");
  }
  [[nodiscard]] wall_time calendar_now() const {
    return settings.time ? settings.time->now(ports.clock) : ports.clock.wall();
  }
  [[nodiscard]] history_clock read_clock() const {
    if (!settings.time) return {ports.clock.wall()};
    // Another thread can set the clock between these calls, so this one comes first.
    const bool is_set = settings.time->is_set();
    return {settings.time->elapsed(ports.clock), settings.time->steps(), is_set};
  }
  void request_snapshot() const { snapshot_client.send(messages::snapshot_wanted{}); }
};

/// The data directory after its recovery.
struct data_directory {
  data_directory(const wal_context& context, file_format chosen, const recovered_facts& found)
      : instance(found.identity.instance), format(std::move(chosen)),
        keeper(std::make_shared<housekeeper>(context.ports.disk, instance,
                                             context.settings.snapshots_kept, format.keys,
                                             context.settings.retention)),
        log(context.settings.journal,
            {.committed = found.log.committed,
             .end = found.log.end,
             .next_segment = found.log.highest + 1,
             .history = found.log.history,
             .bytes_since_snapshot = found.log.bytes,
             .transactions_since_snapshot = found.log.transactions,
             .snapshot_bytes = found.snapshot_bytes,
             .epoch_promised = found.epochs.accepted},
            context.ports.entropy.number()) {
    if (found.snapshot) keeper->trust(*found.snapshot);
  }

  /// The durable part of the log that follows `after`.
  [[nodiscard]] log_extent extent_after(zxid after) const {
    return {log.history().segments_after(after), log.durable_end(), log.durable()};
  }

  /// Removes the retained history after a write has run out of space.
  void yield_history(wal_context& context) const {
    context.jobs.run(
        lane::files, [files = keeper] { return files->yield_history(); },
        [&context](const sdk::io_result<bool>& done) {
          if (!done && !done.error().may_pass())
            context.fail_on_disk_error("old history cannot be checked or removed", done.error());
        });
  }

  const std::uint64_t instance;
  const file_format format;
  const std::shared_ptr<housekeeper> keeper;  ///< Used only by jobs of `lane::files`.
  journal log;
};

}  // namespace troupe::storage
