/// Reads one segment, in pieces, believing nothing.
#pragma once

#include <cerrno>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/disk.hpp>

#include "actors/storage/core/batch_codec.hpp"
#include "actors/storage/core/log_format.hpp"

namespace troupe::storage {

/// The error number for a record with a valid checksum that does not decrypt or unpack. No torn
/// write leaves such a record.
inline constexpr int invalid_content = EILSEQ;

/// Returns the message of `error`, ending in advice. Only those about corrupt content lack it.
inline std::string message_with_advice(const sdk::io_error& error) {
  const bool is_corrupt = error.code == EBADMSG || error.code == invalid_content;
  return error.message + (is_corrupt ? "; check the disk" : "");
}

/// Moves a reading position behind `read`, which `record_at(at.offset, index)` has returned.
inline void step_over(const record& read, position& at, std::size_t& index) noexcept {
  at.offset += read.size;
  index = read.size == 0 ? index + 1 : 0;
}

/// A window on a segment's file that moves along with the reads. Holds 256 KiB, or one record if
/// that is larger. One thread at a time.
class segment_reader {
public:
  static sdk::io_result<segment_reader> open(sdk::disk& disk, std::uint64_t instance,
                                             std::uint64_t number, shared_keys keys = {});

  [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
  [[nodiscard]] std::uint64_t size() const noexcept { return size_; }

  /// The segment's header, if it is sound and has this segment's number.
  sdk::io_result<decoded_header> header();
  /// The record at `offset`, if there is a sound one. Valid until the next call.
  /// For a packed record it returns the transaction number `index`, whose `size` is 0 unless it is
  /// the record's last.
  sdk::io_result<std::optional<record>> record_at(std::uint64_t offset, std::size_t index = 0);
  /// Returns a record to replace the packed one at `offset`, with its first `count` transactions.
  sdk::io_result<std::string> shortened_record(std::uint64_t offset, std::size_t count,
                                               std::string_view nonce);
  /// The largest position that any sound record at or after `offset`, wherever it begins, says was
  /// durable: a batch's mark its `synced_through`, the segment's end its own place.
  sdk::io_result<std::optional<position>> synced_through_after(std::uint64_t offset);

private:
  segment_reader(std::unique_ptr<sdk::file> file, std::uint64_t instance, std::uint64_t number,
                 std::uint64_t size, shared_keys keys);
  /// The record at `offset` as it is in the file.
  sdk::io_result<std::optional<record>> stored_record_at(std::uint64_t offset);
  /// Sets `unpacker_`, unless the segment's version has no packed records.
  sdk::io_status load_unpacker();
  /// Fills `unpacked_`. Leaves it empty if the segment has no packed record at `offset`.
  sdk::io_status unpack(std::uint64_t offset);
  [[nodiscard]] sdk::io_error error(int code, const std::string& what) const;
  /// The bytes from `offset`: `size` of them, or fewer at the end of the file.
  sdk::io_result<std::string_view> bytes(std::uint64_t offset, std::size_t size);

  std::unique_ptr<sdk::file> file_;
  record_codec codec_;
  std::uint64_t number_;
  std::uint64_t size_;
  std::string window_;
  std::uint64_t window_begin_ = 0;
  shared_keys keys_;
  std::unique_ptr<batch_codec> unpacker_;  ///< Null before the first packed record.
  std::vector<record> unpacked_;  ///< The last packed record's transactions; views of `unpacker_`.
  std::uint64_t unpacked_offset_ = 0;  ///< Where that record starts.
};

}  // namespace troupe::storage
