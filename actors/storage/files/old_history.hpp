/// Keeps the files of a history that a snapshot from the leader replaces.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <troupe/sdk/disk.hpp>

namespace troupe::storage {

/// What an installation does with the history that it replaces.
struct old_history_plan {
  bool keep = false;  ///< False if the history is empty.
  /// Not 0 if the history is known to differ from the leader's. It then gets a directory of its
  /// own with this number. Any other history takes the place of the one that was replaced last.
  std::uint64_t diverged = 0;

  /// Where the files go, below the data directory.
  [[nodiscard]] std::string directory() const;
};

/// Prepares the directory and records the plan durably, so that a start can complete it. Call this
/// before the received snapshot gets its name.
sdk::io_status plan_old_history(sdk::disk& disk, const old_history_plan& plan);

/// The directory of the recorded plan; nothing if the old files are to be removed.
sdk::io_result<std::optional<std::string>> planned_directory(sdk::disk& disk);

}  // namespace troupe::storage
