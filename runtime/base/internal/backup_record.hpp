/// The znodes by which the ensemble knows of its regular backups (docs/internals/formats.md).
#pragma once

#include <string_view>

namespace troupe {

/// `troupe backup rotate` writes it after each backup. Its data is the age of its `mtime`, in
/// decimal milliseconds, at which the next backup is overdue.
inline constexpr std::string_view backup_record_path = "/zookeeper/backup";

/// Exists, without data, from a failure of `backup rotate --copy-to` until the next success.
inline constexpr std::string_view backup_copy_failure_path = "/zookeeper/backup-copy-failed";

}  // namespace troupe
