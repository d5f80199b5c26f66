/// Writes batches: one write, one sync.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/txn.hpp>
#include <troupe/sdk/disk.hpp>

#include "actors/storage/core/batch.hpp"
#include "actors/storage/core/batch_codec.hpp"
#include "actors/storage/core/file_format.hpp"

namespace troupe::storage {

class tail_note;

/// The one that owns the log's end, for life. One thread at a time.
class log_writer {
public:
  /// Goes on after what a start has found. Nothing is ever added to an old segment: the first
  /// batch begins a new one. `direct`: it writes past the system's cache where it can. The writer
  /// keeps `tail`, if given, up to date.
  log_writer(sdk::disk& disk, std::uint64_t instance, position end, history_point last,
             bool direct = true, std::shared_ptr<tail_note> tail = nullptr,
             file_format format = {});

  /// Writes and syncs. After a failure nothing may be written any more: what became of the bytes
  /// cannot be known. A write that runs out of space is no failure: the result says how much of the
  /// batch is in the log.
  sdk::io_result<written_batch> commit(const batch& all);
  /// Writes nothing. The result is that of a `commit` that had no space at all.
  written_batch refuse(const batch& all, std::string no_space);

  /// The log was changed otherwise: it ends here, and the next batch begins a segment.
  void go_on_after(position end, history_point last);

  /// Ends the log cleanly: notes `committed`, cuts the segment behind its end and leaves the mark
  /// of a clean shutdown, after which the next start knows exactly where the log must end.
  sdk::io_status close(zxid committed);

private:
  /// Empties the buffer for at most `max_bytes` of records that go to `offset` in their segment.
  void reset_buffer(std::uint64_t offset, std::size_t max_bytes);
  /// The bytes to write.
  [[nodiscard]] std::string_view buffered() const noexcept {
    return std::string_view{buffer_}.substr(lead_);
  }
  void begin_segment(const prepared_segment& next);
  void add_transactions(const record_codec& codec, const std::vector<encoded_txn>& txns);
  /// Writes what is in the buffer behind the end, and syncs. A failed sync is always EIO.
  sdk::io_status write_out();
  /// After `write_out` ran out of space: moves the end behind the records that reached the file,
  /// and returns the number of transactions among them.
  sdk::io_result<std::size_t> keep_written_records(const batch& all);

  sdk::disk& disk_;
  const std::uint64_t instance_;
  const bool direct_;
  const std::shared_ptr<tail_note> tail_;
  const file_format format_;
  position end_;
  history_point last_;
  std::shared_ptr<sdk::file> file_;
  std::uint64_t capacity_ = 0;  ///< of the open segment
  std::string buffer_;
  std::size_t lead_ = 0;           ///< Unused bytes at the start of `buffer_`.
  bool batch_unfinished_ = false;  ///< A `commit` is running, or has failed.
  /// Packs the batches of the open segment, with a data key that no other segment, start or attempt
  /// uses. Empty in format 1.
  std::optional<batch_codec> packer_;
  std::size_t packed_bytes_ = 0;  ///< The size of the packed record in `buffer_`.
};

}  // namespace troupe::storage
