/// Finds out which formats and keys the files of a data directory use. Changes nothing.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include <troupe/base/result.hpp>
#include <troupe/sdk/disk.hpp>

#include "actors/storage/core/file_format.hpp"

namespace troupe::storage {

/// Fails if a segment or snapshot needs a key that `keys` lacks. A start checks this first, so that
/// it never mistakes such a file for a corrupt one.
std::optional<failure> check_keys(sdk::disk& disk, const shared_keys& keys);

/// Whether a segment or snapshot of the current history is outdated.
bool needs_rewrite(sdk::disk& disk, const file_format& format);

/// The number of files that are outdated or unreadable, by their directory in the data directory.
using outdated_files = std::map<std::string, std::uint64_t>;
/// Examines the current history, and the quarantined and replaced ones.
outdated_files find_outdated_files(sdk::disk& disk, const file_format& format);

}  // namespace troupe::storage
