/// Writes the snapshots of this server's tree, and applies the retention after each.
#pragma once

#include "actors/storage/backup_sender.hpp"
#include "actors/storage/files/snapshot_writer.hpp"
#include "actors/storage/wal/disk_monitor.hpp"

namespace troupe::storage {

/// Takes one snapshot at a time, and answers each step with `snapshot_progress`.
class snapshot_taker {
public:
  snapshot_taker(wal_context& context, data_directory& directory, backup_sender& backups,
                 disk_monitor& monitor)
      : context_(context), directory_(directory), backups_(backups), monitor_(monitor) {}

  void begin(const messages::snapshot_begin& message);
  /// `add` and `end` ignore an aborted snapshot: the tree is notified of the abort.
  void add(const blob& chunk);
  void end();
  /// Names a complete snapshot, but only once the log has its zxid: a snapshot must never contain a
  /// transaction that the log lacks.
  void finish_if_durable() {
    if (file_ && complete_ && directory_.log.durable() >= file_->at()) finish();
  }
  /// Removes the snapshot in progress, if there is one.
  void abort(const std::string& reason);
  /// Another server's snapshot at `installed` has replaced the history.
  void on_history_replaced(zxid installed);
  [[nodiscard]] bool is_writing() const noexcept { return file_ != nullptr; }

private:
  void finish();
  void on_step(const sdk::io_status& error);
  void on_finished();

  wal_context& context_;
  data_directory& directory_;
  backup_sender& backups_;
  disk_monitor& monitor_;
  std::shared_ptr<snapshot_writer> file_;  ///< Written only by jobs of `lane::files`.
  bool complete_ = false;  ///< The tree has sent all of `file_`, which now waits for the log.
  monotonic_time began_;
  zxid installed_;  ///< The zxid of the last installed snapshot; 0 if there was none.
  sdk::timer retry_timer_;
};

}  // namespace troupe::storage
