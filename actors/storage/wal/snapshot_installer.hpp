/// Receives the leader's snapshot, and replaces the history with it.
#pragma once

#include "actors/storage/files/old_history.hpp"
#include "actors/storage/release_guard.hpp"
#include "actors/storage/wal/snapshot_taker.hpp"
#include "actors/storage/wal/snapshot_transfers.hpp"

namespace troupe::storage {

/// The old history stays in use until `end`. The installer then stops every user of the old files.
class snapshot_installer {
public:
  snapshot_installer(wal_context& context, data_directory& directory, history_changer& changes,
                     snapshot_taker& snapshots, snapshot_transfers& transfers,
                     backup_sender& backups, std::shared_ptr<release_guard> releases)
      : context_(context), directory_(directory), changes_(changes), snapshots_(snapshots),
        transfers_(transfers), backups_(backups), releases_(std::move(releases)) {}

  /// Abandons the previous installation, if there is one.
  void begin(const messages::install_begin& message);
  /// `add` and `end` ignore an aborted installation: the broadcast is notified of the abort.
  void add(const blob& chunk);
  void end();
  /// Removes the received file, unless a change of the history is pending.
  void abandon();

private:
  void on_step(const std::shared_ptr<snapshot_writer>& file, const sdk::io_status& error);
  void complete_file();
  void replace_history();
  void on_replaced(const log_place& end);

  wal_context& context_;
  data_directory& directory_;
  history_changer& changes_;
  snapshot_taker& snapshots_;
  snapshot_transfers& transfers_;
  backup_sender& backups_;
  const std::shared_ptr<release_guard> releases_;
  std::shared_ptr<snapshot_writer> file_;  ///< Written only by jobs of `lane::files`.
  history_point base_;                     ///< The leader's zxid and history hash for `file_`.
  old_history_plan old_history_;           ///< Where the history goes that `file_` replaces.
  bool is_outdated_copy_ = false;          ///< See `install_begin`.
};

}  // namespace troupe::storage
