/// Feeds the gateway's `zk::jute_reader` from a file: adds buffering, a checksum and a size limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/acl.hpp>
#include <troupe/base/ids.hpp>

#include "runtime/offline/zookeeper/byte_source.hpp"

namespace troupe::offline::zookeeper {

/// The limit for a znode's data and for a transaction. ZooKeeper's default limit is 1 MiB.
inline constexpr std::size_t max_field_bytes = std::size_t{256} << 20U;

/// Continues an Adler-32 checksum, which starts at 1.
std::uint32_t adler32_of(std::string_view bytes, std::uint32_t checksum = 1);

/// Every read throws `read_error` if the input ends too early. A view of a stream is valid until
/// the next call; a view of memory is valid as long as that memory.
class jute_input {
public:
  explicit jute_input(std::string_view bytes) : window_(bytes) {}
  explicit jute_input(byte_source source) : source_(std::move(source)) {}
  jute_input(const jute_input&) = delete;
  jute_input& operator=(const jute_input&) = delete;

  /// Returns the next `size` bytes, or all that remain, without consuming them.
  std::string_view peek(std::size_t size);
  std::string_view take(std::size_t size);
  [[nodiscard]] bool at_end() { return peek(1).empty(); }

  std::int32_t int32();
  std::int64_t int64();
  std::uint64_t uint64() { return static_cast<std::uint64_t>(int64()); }
  /// The length of a buffer or a vector; nothing for null.
  std::optional<std::size_t> length();
  std::optional<std::string_view> buffer();
  /// A null string is empty.
  std::string_view text() { return buffer().value_or(std::string_view{}); }
  acl access_list();

  /// The number of bytes consumed.
  [[nodiscard]] std::uint64_t offset() const noexcept { return dropped_ + used_; }
  /// The Adler-32 of all bytes consumed.
  [[nodiscard]] std::uint32_t checksum() const {
    return adler32_of(window_.substr(0, used_), dropped_checksum_);
  }

private:
  void refill(std::size_t size);

  byte_source source_;  ///< Empty for memory, and after the end of the stream.
  std::string buffer_;
  std::string_view window_;    ///< The caller's memory, or the filled prefix of `buffer_`.
  std::size_t used_ = 0;       ///< The consumed bytes of `window_`.
  std::uint64_t dropped_ = 0;  ///< The bytes before `window_`.
  std::uint32_t dropped_checksum_ = 1;
};

}  // namespace troupe::offline::zookeeper
