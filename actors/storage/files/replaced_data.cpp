#include "actors/storage/files/replaced_data.hpp"

#include <filesystem>

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {
namespace {

/// `directory` ends with a slash.
std::uint64_t readable_bytes_in(sdk::disk& disk, const std::string& directory) {
  const auto names = disk.list(directory);
  if (!names) return 0;
  std::uint64_t bytes = 0;
  for (const auto& name : *names) {
    const auto file = disk.open(directory + name, sdk::disk::mode::read);
    if (!file) continue;
    if (const auto size = (*file)->size()) bytes += *size;
  }
  return bytes;
}

}  // namespace

replaced_data find_replaced_data(sdk::disk& disk) {
  replaced_data found;
  const auto search = [&](const std::string& parent, const std::string& prefix) {
    const auto names = disk.list(parent);
    if (!names) return;
    for (const auto& name : *names) {
      if (!name.starts_with(prefix)) continue;
      const auto path = parent + name;
      const auto bytes = readable_bytes_in(disk, path + "/" + log_directory + "/") +
                         readable_bytes_in(disk, path + "/" + snapshot_directory + "/");
      if (bytes > 0) found[path] = bytes;
    }
  };
  search("", before_restore_prefix);
  const auto own_name = std::filesystem::path{disk.full_path("")}.filename().string();
  search("../", own_name + "-before-");
  search("../", own_name + ".old.");  // The install.sh of a site moves a follower's data there.
  return found;
}

}  // namespace troupe::storage
