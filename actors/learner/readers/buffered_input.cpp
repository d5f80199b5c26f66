#include "actors/learner/readers/buffered_input.hpp"

#include <algorithm>
#include <cstring>

#define ZLIB_CONST
#include <zlib.h>

namespace troupe::zk_data {
namespace {

constexpr std::size_t refill_bytes = std::size_t{128} << 10U;

}  // namespace

std::uint32_t adler32_of(std::string_view bytes, std::uint32_t checksum) {
  if (bytes.empty()) return checksum;  // zlib restarts at a null pointer.
  return static_cast<std::uint32_t>(
      adler32_z(checksum, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

/// The buffer grows only as bytes arrive, so a corrupt length reserves no memory.
void buffered_input::refill(std::size_t size) {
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

std::string_view buffered_input::peek(std::size_t size) {
  if (window_.size() - used_ < size && source_) refill(size);
  return window_.substr(used_, size);
}

std::string_view buffered_input::take(std::size_t size) {
  const auto bytes = peek(size);
  if (bytes.size() < size) throw read_error{"the data ends in the middle of a record"};
  used_ += size;
  return bytes;
}

void buffered_input::extend() {
  const auto buffered = window_.size() - used_;
  if (buffered >= max_record_bytes)
    throw read_error{"the record is invalid, or larger than 256 MiB"};
  if (peek(std::min((2 * buffered) + 1, max_record_bytes)).size() == buffered)
    throw read_error{"the record is invalid or incomplete"};
}

}  // namespace troupe::zk_data
