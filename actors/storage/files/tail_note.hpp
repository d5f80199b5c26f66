/// The file `tail`: a lower bound for the end of the log, kept outside the log.
///
/// A log cannot show by itself that its newest segment was shortened or removed, because the rest
/// is a valid, shorter log. A start therefore compares the log with this note.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include <troupe/base/result.hpp>
#include <troupe/sdk/disk.hpp>

#include "actors/storage/core/log_format.hpp"
#include "actors/storage/files/log_scan.hpp"
#include "actors/storage/files/start_failure.hpp"

namespace troupe::storage {

/// The guarantees of the file `tail`. Storage writes each one only after it is true, and withdraws
/// it durably before the log shrinks, so no crash leaves a file that claims too much.
struct log_tail {
  /// The start that wrote the note. Release 0.1.0 counts its starts but does not maintain the note,
  /// so a note that is older than the start counter in `epochs` is obsolete.
  std::uint32_t start_number = 0;
  /// The log is durable at least up to this position; {0, 0} for an empty log.
  position durable;
  /// The file of `durable.segment` has at least this size, preallocated space included.
  std::uint64_t segment_bytes = 0;
};

/// Keeps the note up to date for the log's writer. The note has a fixed size and is overwritten in
/// place, so an update needs no new file descriptor. If an update finds no space, the next one
/// makes up for it. One thread at a time.
class tail_note {
public:
  /// Replaces the note with one for a log that is durable up to `end`, and keeps the file open.
  static sdk::io_result<std::shared_ptr<tail_note>>
  create(sdk::disk& disk, std::uint32_t start_number, position end);

  tail_note(std::unique_ptr<sdk::file> file, const log_tail& written);

  /// Records a segment durably. Call it after the segment's first batch is synced and before that
  /// batch is acknowledged.
  sdk::io_status begin_segment(std::uint64_t number, std::uint64_t capacity);
  /// Call it after each further batch. Every few calls it records `durable` without a sync: an
  /// update that a power failure drops leaves an older bound, which is still true.
  sdk::io_status advance(position durable);
  /// Records durably that the segment is about to lose its preallocated space behind `end`.
  sdk::io_status end_segment(position end);

private:
  sdk::io_status raise_bound();

  const std::unique_ptr<sdk::file> file_;
  log_tail tail_;                    ///< The newest guarantees that this object was given.
  unsigned unrecorded_batches_ = 0;  ///< Calls of `advance` since the last write.
  bool segment_is_recorded_ = true;  ///< The file durably names the segment of `tail_`.
};

/// Makes the note guarantee the durable position `end` and nothing behind it. Call it before the
/// log is shortened or replaced. A missing or corrupt note stays as it is.
sdk::io_status move_tail(sdk::disk& disk, position end);

/// Compares the log that a start has found with the note, and changes nothing. Returns the note, or
/// nothing if the directory has no current one. A log that falls short of the note is corrupt.
result<std::optional<log_tail>, start_failure> check_tail(sdk::disk& disk, const scanned_log& log);

}  // namespace troupe::storage
