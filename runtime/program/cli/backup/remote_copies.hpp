/// The copies of backups in a directory of an rclone remote.
///
/// A copy is named `troupe-TIME-SOURCE-ZXID.backup`, from its header. Machines and ensembles can
/// therefore share a directory, and one listing shows which copies are due for deletion.
///
/// Until it is verified, an upload has the further suffix `.OWNER-DEADLINE.partial`. It is
/// abandoned once another command is its owner, or its deadline is long past.
#pragma once

#include <cstddef>
#include <filesystem>
#include <iosfwd>
#include <string>

#include <troupe/base/result.hpp>

#include "runtime/program/cli/backup/rclone.hpp"
#include "runtime/server/offline/backup_file.hpp"

namespace troupe::cli::backup {

/// Returns an id that no other running command has: that of the local directory whose lock this
/// command holds through `descriptor`. A later command on that directory gets the same id.
std::string upload_owner(int descriptor);

/// Deletes abandoned uploads, uploads the verified backup `file` under a temporary name, and
/// renames it once it has been read back. Returns that final name.
result<std::string> store_copy(const rclone_directory& remote, const std::filesystem::path& file,
                               const offline::backup_info& info, const std::string& owner,
                               std::size_t keep);

/// Deletes abandoned uploads, and the oldest copies beyond `keep` for which the stored copy
/// `newest` can stand in. Returns the number of those copies.
result<std::size_t> prune_copies(const rclone_directory& remote, const offline::backup_info& newest,
                                 const std::string& owner, std::size_t keep, std::ostream& err);

}  // namespace troupe::cli::backup
