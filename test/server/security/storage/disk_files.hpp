/// The contents of a simulated disk.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

#include <troupe/testing/sim_disk.hpp>

namespace troupe::storage::test {

/// Contents by path.
using disk_files = std::map<std::string, std::string>;

inline disk_files files_of(testing::sim_disk& disk, const std::string& directory = "") {
  disk_files files;
  const auto names = disk.list(directory);
  const auto prefix = directory.empty() ? directory : directory + "/";
  for (const auto& name : names.value()) {
    const auto path = prefix + name;
    if (disk.open(path, sdk::disk::mode::read)) {
      files[path] = disk.content(path);
    } else {
      files.merge(files_of(disk, path));
    }
  }
  return files;
}

inline bool any_contains(const disk_files& files, std::string_view text) {
  return std::ranges::any_of(
      files, [&](const auto& file) { return file.second.find(text) != std::string::npos; });
}

}  // namespace troupe::storage::test
