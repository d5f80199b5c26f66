/// Shows the operator whether every file is encrypted with the current key.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/sdk/disk.hpp>

#include "actors/storage/files/inventory.hpp"

namespace troupe::storage {

class encryption_status {
public:
  /// Takes the result of an inventory, and logs it if it differs from the previous one.
  void update(const sdk::disk& disk, const key_ring& keys, const outdated_files& found);
  /// The number of files that are plain or use an older key; 0 before the first update.
  [[nodiscard]] std::uint64_t outdated() const;

private:
  std::optional<outdated_files> found_;
};

}  // namespace troupe::storage
