/// Serves a snapshot file, or the files of the retained history, to an administrator.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <troupe/roles/backup.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/storage/files/history_selection.hpp"

namespace troupe::storage {

/// Owns the one transfer in progress: waits for a snapshot or a log that is new enough, keeps the
/// files from removal, and reads one chunk at a time. The bytes are those of the files, but
/// for a backup's stamp, so encrypted files stay encrypted.
class backup_sender {
public:
  /// The sender's interface to its actor.
  struct host {
    /// Runs `job` on the lane that owns the snapshot files, then `done` in a turn of the actor.
    std::function<void(std::function<void()> job, std::function<void()> done)> run;
    std::function<bool()> is_writing_snapshot;
    std::function<void()> request_snapshot;
    std::function<handle<role::backup::read, role::backup::close>()> self;
    std::function<zxid()> durable;
    /// Describes the log. The sender adds the request and the newest transaction.
    std::function<history_query()> query;
    std::function<wall_time()> calendar_now;
  };

  backup_sender(sdk::ports& ports, host actor) : ports_(ports), host_(std::move(actor)) {}

  void open(role::backup::open& message, std::shared_ptr<housekeeper> keeper);
  void read(role::backup::read& message);
  void close(const role::backup::close& message);
  void log_advanced(zxid durable) {
    if (stage_ == stage::awaiting_log && durable >= at_least_) search();
  }
  /// The actor has completed a snapshot.
  void snapshot_finished();
  /// The actor could not complete a snapshot.
  void snapshot_failed(const std::string& reason);
  /// Ends the backup in progress, if there is one.
  void abort(const std::string& reason);
  /// Drops the timer and the client's handle, without a job.
  void shut_down();

private:
  /// Jobs own this state. The actor reads it only between jobs.
  struct held_file;
  enum class stage { idle, searching, awaiting_snapshot, awaiting_log, sending };

  void search();
  void use_search();
  void use_chunk();
  void restart_timer();
  /// Answers the unanswered message, if there is one.
  void answer(role::backup::reply reply);
  void end();
  /// Runs `job`, then `done` unless the backup has ended.
  void run(std::function<void()> job, void (backup_sender::*done)());

  sdk::ports& ports_;
  const host host_;
  stage stage_ = stage::idle;
  zxid at_least_;                    ///< The newest transfer contains this transaction.
  std::uint64_t transfer_ = 0;       ///< The number of the newest backup.
  std::shared_ptr<held_file> file_;  ///< Null exactly while idle.
  role::backup::client client_;      ///< Set while an `open` or a `read` is unanswered.
  std::uint64_t token_ = 0;          ///< The token of that message.
  std::string abort_reason_;         ///< Why the newest backup was aborted; empty if it was not.
  sdk::timer timer_;
};

}  // namespace troupe::storage
