/// Keeps programs of a lower feature level from opening a history that they would misread.
#pragma once

#include <troupe/sdk/disk.hpp>

#include "actors/storage/files/server_files.hpp"

namespace troupe::storage {

/// Owns the version of the file `identity`, which every release checks at its start. The version
/// changes only at an upgrade or a downgrade, so the write happens on the calling thread, and no
/// transaction can overtake it.
class release_guard {
public:
  release_guard(sdk::disk& disk, const directory_identity& stored)
      : disk_(disk), stored_(stored), wanted_(stored.required_level) {}

  /// Returns an error that must stop the server. After a lack of space, the next call tries again.
  [[nodiscard]] sdk::io_status require(feature_level level) {
    wanted_ = level;
    if (level == stored_.required_level) [[likely]]
      return {};
    const auto error = store();
    return error && error->may_pass() ? sdk::io_status{} : error;
  }
  /// Stores a higher level for which there was no space. After an error, the caller must not add
  /// to the history.
  [[nodiscard]] sdk::io_status catch_up() {
    return wanted_ > stored_.required_level ? store() : sdk::io_status{};
  }
  [[nodiscard]] feature_level required_level() const noexcept { return stored_.required_level; }

private:
  sdk::io_status store();

  sdk::disk& disk_;
  directory_identity stored_;
  feature_level wanted_;
};

}  // namespace troupe::storage
