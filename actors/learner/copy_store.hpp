/// Keeps the verified copy in storage, for backups and for the commands that read the history.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include <troupe/base/time.hpp>
#include <troupe/roles/storage.hpp>

namespace troupe::zk_learner {

/// ZooKeeper has every transaction on disk, so nothing waits for this store. When it falls behind
/// by `max_bytes`, or its disk is full, it drops the transactions and later asks for a snapshot.
class copy_store {
public:
  copy_store(role::storage::actor storage, std::size_t max_bytes, nanoseconds pause)
      : storage_(std::move(storage)), max_bytes_(max_bytes), min_pause_(pause), pause_(pause) {}

  void recovered(const role::storage::recovery::end& end);
  /// The snapshot replaces everything so far. Transactions may follow at once.
  void begin_snapshot(zxid at, std::uint64_t digest, monotonic_time now);
  /// A null chunk ends the snapshot.
  void add_chunk(blob chunk);
  void append(encoded_txn txn);
  /// Sends what storage can take now. Call it after the other functions.
  void flush();

  void persisted(zxid through);
  void epochs_written() noexcept { awaits_answer_ = false; }
  void install_progress(bool failed);
  void installed(zxid at);
  void space_changed(bool available);

  [[nodiscard]] bool wants_snapshot(monotonic_time now) const;
  [[nodiscard]] bool is_logging() const noexcept { return !has_gap_; }
  [[nodiscard]] zxid durable() const noexcept { return durable_; }

private:
  void stop_logging(const char* reason);
  /// Returns false if storage must record the epoch first.
  bool has_epoch(zxid of);

  const role::storage::actor storage_;
  const std::size_t max_bytes_;
  const nanoseconds min_pause_;
  nanoseconds pause_;
  monotonic_time next_snapshot_at_;

  std::uint32_t epoch_ = 0;
  bool has_claimed_ = false;  ///< Each start writes the epochs, which ends a quarantine.
  zxid durable_;
  bool has_space_ = true;
  bool has_gap_ = true;         ///< Transactions are dropped until the next snapshot.
  bool awaits_answer_ = false;  ///< For the epochs, or for a step of an installation.
  bool is_installing_ = false;  ///< `install_end` has not been sent yet.
  std::optional<role::storage::install_begin> begin_;  ///< Until it is sent.
  std::deque<blob> chunks_;
  std::deque<encoded_txn> unsent_;
  std::deque<std::pair<zxid, std::size_t>> unpersisted_;  ///< Each append's end, and its bytes.
  std::size_t unsent_bytes_ = 0, unpersisted_bytes_ = 0;
};

}  // namespace troupe::zk_learner
