/// Keeps releases before 0.3.0 from opening a history whose retry records they would ignore.
#pragma once

#include <troupe/sdk/disk.hpp>

#include "actors/storage/files/server_files.hpp"

namespace troupe::storage {

/// Owns the version of the file `identity`, which every release checks at its start. The version
/// changes only at an upgrade or a downgrade, so the write happens on the calling thread, and no
/// transaction can overtake it.
class release_guard {
public:
  release_guard(sdk::disk& disk, const directory_identity& stored) : disk_(disk), stored_(stored) {}

  /// Returns an error that must stop the server. After a lack of space, the next call tries again.
  [[nodiscard]] sdk::io_status exclude_older_releases(bool excluded) {
    if (excluded == stored_.excludes_older_releases) [[likely]]
      return {};
    return store(excluded);
  }
  [[nodiscard]] bool excludes_older_releases() const noexcept {
    return stored_.excludes_older_releases;
  }

private:
  sdk::io_status store(bool excluded);

  sdk::disk& disk_;
  directory_identity stored_;
};

}  // namespace troupe::storage
