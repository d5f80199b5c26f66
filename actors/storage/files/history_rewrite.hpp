/// Converts a history to the format and the key that the options select.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/sdk/disk.hpp>

#include "actors/storage/core/file_format.hpp"
#include "actors/storage/files/log_scan.hpp"

namespace troupe::storage {

/// Rewrites the snapshot that a start has chosen, and copies the log from that snapshot on into one
/// new segment. Then removes every other segment and snapshot. The directory holds the same history
/// after each step, so the next start can begin again after a crash or an error.
///
/// `log` is not empty, and the start has already ended it. The caller must scan the log again.
sdk::io_status rewrite_history(sdk::disk& disk, std::uint64_t instance, const file_format& format,
                               const scanned_log& log, std::optional<zxid> snapshot);

}  // namespace troupe::storage
