#include "actors/gateway/rpc/codec/message_queue.hpp"

#include <algorithm>
#include <cstdint>

#include <troupe/base/text.hpp>

namespace troupe::rpc::codec {
namespace {

/// As Cap'n Proto's own reader has it.
constexpr std::uint32_t most_segments = 512;
/// Buffers above this size are given back when they are empty.
constexpr std::size_t small_buffer_bytes = 1024;

std::uint32_t number_at(std::string_view bytes, std::size_t at) {
  const auto byte = [&](std::size_t i) {
    return static_cast<std::uint32_t>(static_cast<unsigned char>(bytes[at + i]));
  };
  return byte(0) | byte(1) << 8 | byte(2) << 16 | byte(3) << 24;
}

}  // namespace

void message_queue::push(std::string_view bytes) {
  borrowed_ = rest_.empty();
  if (borrowed_) {
    rest_ = bytes;
  } else {
    copy_rest();
    kept_.append(bytes);
    rest_ = kept_;
  }
  find_next();
}

void message_queue::keep_rest() {
  if (rest_.empty()) {
    kept_.clear();
    if (kept_.capacity() > small_buffer_bytes) std::string{}.swap(kept_);
    return;
  }
  // Messages that were copied are not copied again for each one that is taken.
  if (!borrowed_ && !empty()) return;
  copy_rest();
  borrowed_ = false;
}

void message_queue::copy_rest() {
  if (rest_.data() == kept_.data()) return;  // a message that grows
  // A new string, because the old one may have room for a large message that was before this.
  std::string{rest_}.swap(kept_);
  rest_ = kept_;
}

message_words message_queue::pop() {
  const auto message = rest_.substr(0, next_bytes_);
  rest_.remove_prefix(next_bytes_);
  find_next();
  return {reinterpret_cast<const capnp::word*>(message.data()), message.size() / word_bytes};
}

void message_queue::find_next() {
  next_bytes_ = 0;
  if (rest_.size() < word_bytes) return;
  // Nearly all have one segment, and come whole.
  const auto size = (std::uint64_t{number_at(rest_, sizeof(std::uint32_t))} + 1) * word_bytes;
  if (number_at(rest_, 0) == 0 && size <= std::min(rest_.size(), most_bytes_))
    next_bytes_ = size;
  else
    find_unusual();
}

void message_queue::find_unusual() {
  const std::uint64_t segments = std::uint64_t{number_at(rest_, 0)} + 1;
  if (segments > most_segments) {
    // The released HTTP libraries recognise this port by "Cap'n Proto" in the first 128 bytes.
    problem_ = formatted("invalid Cap'n Proto message: it claims {} segments; check that the "
                         "client uses the native protocol on this port",
                         segments);
    return;
  }
  const auto table = (segments / 2 + 1) * word_bytes;
  if (rest_.size() < table) return;
  std::uint64_t size = table;
  for (std::uint64_t i = 1; i <= segments; ++i)
    size += std::uint64_t{number_at(rest_, i * sizeof(std::uint32_t))} * word_bytes;
  if (size > most_bytes_) {
    problem_ = formatted(
        "a message of {} bytes exceeds max_message_bytes ({}); send less, or raise that option",
        size, most_bytes_);
    return;
  }
  if (rest_.size() >= size) next_bytes_ = static_cast<std::size_t>(size);
}

}  // namespace troupe::rpc::codec
