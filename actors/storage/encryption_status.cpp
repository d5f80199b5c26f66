#include "actors/storage/encryption_status.hpp"

#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {

void encryption_status::update(const sdk::disk& disk, const key_ring& keys,
                               const outdated_files& found) {
  if (found_ == found) return;
  found_ = found;
  if (found.empty()) sdk::log::info("encryption_complete", {{"key_id", hex16(keys.current_id())}});
  for (const auto& [directory, count] : found) {
    sdk::log::warning(
        "encryption_incomplete",
        {{"path", disk.full_path(directory)},
         {"files", count},
         {"reason", "these files are unencrypted, use an older key or cannot be read"},
         {"do", "if the directory is named replaced, before-restore-TIME, damaged-N or "
                "diverged-N, delete it when you no longer need it; otherwise check the disk and "
                "restart the server"}});
  }
}

std::uint64_t encryption_status::outdated() const {
  std::uint64_t total = 0;
  if (!found_) return total;
  for (const auto& [directory, count] : *found_)
    total += count;
  return total;
}

}  // namespace troupe::storage
