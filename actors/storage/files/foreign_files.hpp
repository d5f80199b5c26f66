/// Tells the server's own files in the data directory from those of other programs.
#pragma once

#include <string>
#include <string_view>

#include <troupe/base/history_verdict.hpp>
#include <troupe/sdk/disk.hpp>

namespace troupe::storage {

/// Whether storage itself gives this name to a file that it has not finished writing or removing.
/// `directory` is the log's, the snapshots', or empty for the data directory.
bool is_unfinished_file(std::string_view directory, std::string_view name);

/// Whether the directory has a claimed epoch, or files that are too corrupt to tell.
bool has_history(sdk::disk& disk);

/// Looks at the data directory, its parent and its children, and changes nothing. An unreadable
/// directory counts as empty: the start reports it in a later step.
evidence::directory examine_directory(sdk::disk& disk);

}  // namespace troupe::storage
