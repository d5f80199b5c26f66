/// Writes the files of a stopped member of a ZooKeeper ensemble, as input for an import.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include <troupe/base/ids.hpp>

namespace troupe::test::accidents {

/// A transaction that creates a child of the root.
struct zookeeper_write {
  zxid at;
  std::string name;
};

/// Replaces the content of `data_dir`/version-2 with an empty snapshot, a log of `writes`, which
/// must not be empty, and the epoch of the last write. Also writes `myid`.
void write_zookeeper_files(const std::filesystem::path& data_dir, server_id server,
                           const std::vector<zookeeper_write>& writes);

void write_real_file(const std::filesystem::path& path, const std::string& content);

}  // namespace troupe::test::accidents
