/// Buffers a stream for `zk::jute_reader`, and keeps its offset and its checksum.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "actors/gateway/zookeeper/codec/jute.hpp"

namespace troupe::zk_data {

/// Input that cannot be read or is invalid. The readers of ZooKeeper's data throw it.
struct read_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Fills a prefix of a non-empty buffer and returns its length, which is 0 only at the end.
using byte_source = std::function<std::size_t(std::span<char>)>;

/// The limit for a znode and for a transaction. ZooKeeper's default limit is 1 MiB.
inline constexpr std::size_t max_record_bytes = std::size_t{256} << 20U;

/// Continues an Adler-32 checksum, which starts at 1.
std::uint32_t adler32_of(std::string_view bytes, std::uint32_t checksum = 1);

/// A view of the input is valid until the next call.
class buffered_input {
public:
  explicit buffered_input(byte_source source) : source_(std::move(source)) {}
  buffered_input(const buffered_input&) = delete;
  buffered_input& operator=(const buffered_input&) = delete;

  /// Returns the next `size` bytes, or all that remain, without consuming them.
  std::string_view peek(std::size_t size);
  /// Throws `read_error` if the input ends too early.
  std::string_view take(std::size_t size);
  [[nodiscard]] bool at_end() { return peek(1).empty(); }

  /// Consumes one record, and returns what `decode` makes of it. `decode` takes a reader, and runs
  /// again with more bytes if that reader fails. Throws `read_error` if no more bytes help.
  template <class Decode>
  auto read(const Decode& decode) {
    for (;; extend()) {
      zk::jute_reader reader{window_.substr(used_)};
      auto record = std::invoke(decode, reader);
      if (!reader.ok()) continue;
      used_ = window_.size() - reader.remaining();
      return record;
    }
  }

  /// The number of bytes consumed.
  [[nodiscard]] std::uint64_t offset() const noexcept { return dropped_ + used_; }
  /// The Adler-32 of all bytes consumed.
  [[nodiscard]] std::uint32_t checksum() const {
    return adler32_of(window_.substr(0, used_), dropped_checksum_);
  }

private:
  void refill(std::size_t size);
  /// Doubles the unconsumed bytes, so that the attempts at one record take linear time.
  void extend();

  byte_source source_;  ///< Empty after the end of the stream.
  std::string buffer_;
  std::string_view window_;    ///< The filled prefix of `buffer_`.
  std::size_t used_ = 0;       ///< The consumed bytes of `window_`.
  std::uint64_t dropped_ = 0;  ///< The bytes before `window_`.
  std::uint32_t dropped_checksum_ = 1;
};

}  // namespace troupe::zk_data
