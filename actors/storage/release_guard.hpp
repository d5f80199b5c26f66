/// Keeps programs of a lower feature level from opening a history that they would misread.
#pragma once

#include <atomic>
#include <mutex>

#include <troupe/sdk/disk.hpp>

#include "actors/storage/files/server_files.hpp"

namespace troupe::storage {

/// Owns the version of the file `identity`, which every release checks at its start. The actor
/// names the level, and workers store it. Every job that adds to the history calls `catch_up`
/// first, so no transaction can overtake a higher level.
class release_guard {
public:
  /// `has_history` says whether the directory had a transaction or a snapshot at the start.
  release_guard(sdk::disk& disk, const directory_identity& stored, bool has_history)
      : disk_(disk), identity_(stored), has_history_(has_history), stored_(stored.required_level),
        wanted_(stored.required_level) {}

  /// Never blocks. Returns whether `level` differs from that of the previous call.
  bool require(feature_level level) noexcept { return wanted_.exchange(level) != level; }
  /// Stores the required level, whether it is higher or lower than the stored one.
  [[nodiscard]] sdk::io_status update();
  /// Stores only a higher level. After an error, the caller must not add to the history.
  [[nodiscard]] sdk::io_status catch_up();
  /// The stored level. Never blocks.
  [[nodiscard]] feature_level required_level() const noexcept { return stored_; }

private:
  sdk::io_status store(feature_level level);

  sdk::disk& disk_;
  const directory_identity identity_;
  bool has_history_;    ///< Also true after the first `catch_up`. `storing_` guards it.
  std::mutex storing_;  ///< Only workers take it.
  std::atomic<feature_level> stored_;
  std::atomic<feature_level> wanted_;
};

}  // namespace troupe::storage
