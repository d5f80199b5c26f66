/// Messages that a connection sends in chunks.
#pragma once

#include <cstddef>
#include <deque>
#include <span>
#include <string_view>

#include <troupe/base/blob.hpp>

#include "actors/peer/codec/frames.hpp"
#include "actors/peer/link/output_queue.hpp"
#include "actors/peer/link/write_sizer.hpp"

namespace troupe::peer {

/// An urgent frame can leave between two chunks, so it never waits for a whole large message.
/// The backlog keeps the messages by reference, and copies only the chunks that leave next.
class chunk_backlog {
public:
  static constexpr std::size_t max_chunk_bytes = std::size_t{4} * 1024;

  /// Adds one message, which consists of `head` and the parts of `tail`.
  void add(const blob& head, std::span<const blob> tail) {
    add_part(head);
    for (const auto& bytes : tail)
      add_part(bytes);
    parts_.back().ends_message = true;
  }

  /// Moves chunks to `output` until that has enough for one write.
  void refill(output_queue& output) {
    while (!parts_.empty() && output.size() < write_sizer::max_bytes) {
      const auto& next = parts_.front();
      const auto chunk = next.bytes.view().substr(offset_, max_chunk_bytes);
      offset_ += chunk.size();
      size_ -= chunk.size();
      const bool ends_part = offset_ == next.bytes.size();
      const auto kind = ends_part && next.ends_message ? frame_kind::last_chunk : frame_kind::chunk;
      const auto header = frame_header(kind, chunk.size());
      output.append(std::string_view{header.data(), header.size()});
      output.append(chunk);
      output.end_frame();
      if (!ends_part) continue;
      parts_.pop_front();
      offset_ = 0;
    }
  }

  [[nodiscard]] bool empty() const noexcept { return parts_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return size_; }

private:
  struct part {
    blob bytes;
    bool ends_message = false;
  };

  void add_part(const blob& bytes) {
    parts_.push_back({bytes});
    size_ += bytes.size();
  }

  std::deque<part> parts_;
  std::size_t offset_ = 0;  ///< The bytes of the first part that are in the output.
  std::size_t size_ = 0;    ///< The bytes of all parts that are not.
};

}  // namespace troupe::peer
