/// The unsent bytes of native connections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::rpc {

using shared_chunk = std::shared_ptr<const std::string>;

/// Gives all connections that send the same bytes one copy. It must outlive its chunks.
class chunk_pool {
public:
  shared_chunk share(std::string_view bytes);

private:
  /// The chunks in use, by the hash of their bytes.
  std::map<std::uint64_t, std::weak_ptr<const std::string>> chunks_;
};

/// The output of one connection: its own bytes and shared chunks, in order.
class output_buffer {
public:
  void append(std::string_view bytes) { tail_.append(bytes); }
  void append(shared_chunk chunk);
  /// Appends `bytes` zeros, for the caller to overwrite.
  char* extend(std::size_t bytes) {
    tail_.resize(tail_.size() + bytes);
    return tail_.data() + tail_.size() - bytes;
  }

  /// The next contiguous bytes to send. Empty only if the buffer is.
  [[nodiscard]] std::string_view front() const noexcept {
    return std::string_view{chunks_.empty() ? tail_ : *chunks_.front()}.substr(sent_);
  }
  /// Removes the first `bytes` of `front()`.
  void consume(std::size_t bytes);

  [[nodiscard]] std::size_t size() const noexcept { return chunk_bytes_ + tail_.size() - sent_; }
  [[nodiscard]] bool empty() const noexcept { return size() == 0; }
  /// The memory of the unsent bytes. A shared chunk is divided among its receivers.
  [[nodiscard]] std::size_t held() const noexcept;

private:
  std::list<shared_chunk> chunks_;  ///< None is empty.
  std::size_t chunk_bytes_ = 0;     ///< The total size of `chunks_`.
  std::string tail_;                ///< Follows `chunks_`.
  std::size_t sent_ = 0;            ///< The offset in the first chunk, or else in `tail_`.
};

}  // namespace troupe::rpc
