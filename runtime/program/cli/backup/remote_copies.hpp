/// The copies of backups in a directory of an rclone remote.
///
/// A copy is named `troupe-TIME-SOURCE-ZXID.backup`, from its header. Machines and ensembles can
/// therefore share a directory, and one listing shows which copies are due for deletion.
#pragma once

#include <cstddef>
#include <filesystem>
#include <iosfwd>
#include <string>

#include <troupe/base/result.hpp>

#include "runtime/program/cli/backup/rclone.hpp"
#include "runtime/server/offline/backup_file.hpp"

namespace troupe::cli::backup {

/// Uploads the verified backup `file` under a temporary name, and renames it once it has been read
/// back. Returns that final name.
result<std::string> store_copy(const rclone_directory& remote, const std::filesystem::path& file,
                               const offline::backup_info& info);

/// Deletes the oldest copies beyond `keep` for which the stored copy `newest` can stand in, and
/// returns their number.
result<std::size_t> prune_copies(const rclone_directory& remote, const offline::backup_info& newest,
                                 std::size_t keep, std::ostream& err);

}  // namespace troupe::cli::backup
