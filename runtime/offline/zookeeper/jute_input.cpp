#include "runtime/offline/zookeeper/jute_input.hpp"

#include <algorithm>
#include <cstring>

#define ZLIB_CONST
#include <zlib.h>

#include "actors/gateway/zookeeper/codec/jute.hpp"

namespace troupe::offline::zookeeper {
namespace {

constexpr std::size_t refill_bytes = std::size_t{128} << 10U;

}  // namespace

std::uint32_t adler32_of(std::string_view bytes, std::uint32_t checksum) {
  if (bytes.empty()) return checksum;  // zlib restarts at a null pointer.
  return static_cast<std::uint32_t>(
      adler32_z(checksum, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

/// The buffer grows only as bytes arrive, so a corrupt length reserves no memory.
void jute_input::refill(std::size_t size) {
  dropped_checksum_ = checksum();
  dropped_ += used_;
  auto filled = window_.size() - used_;
  std::memmove(buffer_.data(), buffer_.data() + used_, filled);
  used_ = 0;
  while (source_ && filled < size) {
    buffer_.resize(std::max(buffer_.size(), filled + refill_bytes));
    window_ = {buffer_.data(), filled};
    const auto received = source_({buffer_.data() + filled, refill_bytes});
    if (received == 0) source_ = nullptr;
    filled += received;
  }
  window_ = {buffer_.data(), filled};
}

std::string_view jute_input::peek(std::size_t size) {
  if (window_.size() - used_ < size && source_) refill(size);
  return window_.substr(used_, size);
}

std::string_view jute_input::take(std::size_t size) {
  const auto bytes = peek(size);
  if (bytes.size() < size) throw read_error{"the data ends in the middle of a record"};
  used_ += size;
  return bytes;
}

std::int32_t jute_input::int32() { return zk::jute_reader{take(4)}.int32(); }

std::int64_t jute_input::int64() { return zk::jute_reader{take(8)}.int64(); }

std::optional<std::size_t> jute_input::length() {
  const auto size = int32();
  if (size == -1) return std::nullopt;
  if (size < 0 || static_cast<std::size_t>(size) > max_field_bytes)
    throw read_error{"the length " + std::to_string(size) + " is not between 0 and 256 MiB"};
  return static_cast<std::size_t>(size);
}

std::optional<std::string_view> jute_input::buffer() {
  const auto size = length();
  return size ? std::optional{take(*size)} : std::nullopt;
}

acl jute_input::access_list() {
  acl list;
  for (auto count = length().value_or(0); count > 0; --count) {
    auto& entry = list.emplace_back();
    entry.permissions = int32();
    entry.who.scheme = text();
    entry.who.id = text();
  }
  return list;
}

}  // namespace troupe::offline::zookeeper
