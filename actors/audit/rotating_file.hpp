/// A text file that is rotated by size.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <troupe/sdk/disk.hpp>

namespace troupe::audit {

/// Keeps no file open between calls, so another program may rename or truncate the file. The calls
/// block.
struct rotating_file {
  sdk::disk& disk;
  std::string path;
  std::uint64_t max_bytes = 0;  ///< Zero disables rotation.
  std::int64_t max_old_files = 1;

  /// Appends whole lines and syncs them. After an error, none of them counts as written.
  [[nodiscard]] sdk::io_status append(std::string_view lines) const;

private:
  [[nodiscard]] sdk::io_result<std::unique_ptr<sdk::file>> open_or_create() const;
  [[nodiscard]] sdk::io_status rotate() const;
};

}  // namespace troupe::audit
