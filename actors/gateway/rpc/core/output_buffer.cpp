#include "actors/gateway/rpc/core/output_buffer.hpp"

#include <utility>

#include <xxhash.h>

#include <troupe/base/check.hpp>

namespace troupe::rpc {

shared_chunk chunk_pool::share(std::string_view bytes) {
  const std::uint64_t hash = XXH3_64bits(bytes.data(), bytes.size());
  auto& known = chunks_[hash];
  if (const auto chunk = known.lock())
    return *chunk == bytes ? chunk : std::make_shared<const std::string>(bytes);
  const auto release = [this, hash](const std::string* unused) {
    chunks_.erase(hash);
    delete unused;
  };
  shared_chunk chunk{new std::string{bytes}, release};
  known = chunk;
  return chunk;
}

void output_buffer::append(shared_chunk chunk) {
  TROUPE_CHECK(!chunk->empty(), "an appended chunk is not empty");
  chunk_bytes_ += tail_.size() + chunk->size();
  if (!tail_.empty())
    chunks_.push_back(std::make_shared<const std::string>(std::exchange(tail_, {})));
  chunks_.push_back(std::move(chunk));
}

void output_buffer::consume(std::size_t bytes) {
  constexpr std::size_t max_idle_capacity = std::size_t{16} << 10U;
  TROUPE_CHECK(bytes <= front().size(), "only the front of the buffer is sent");
  sent_ += bytes;
  if (!chunks_.empty()) {
    if (sent_ < chunks_.front()->size()) return;
    chunk_bytes_ -= std::exchange(sent_, 0);
    chunks_.pop_front();
  } else if (sent_ == tail_.size()) {
    tail_.clear();
    sent_ = 0;
    if (tail_.capacity() > max_idle_capacity) std::string{}.swap(tail_);
  } else if (sent_ > max_idle_capacity && sent_ >= tail_.size() / 2) {
    // Moving no more bytes than were sent keeps the cost per byte constant.
    tail_ = tail_.substr(std::exchange(sent_, 0));
  }
}

std::size_t output_buffer::held() const noexcept {
  if (chunks_.empty()) return size();
  auto bytes = tail_.size();
  for (const auto& chunk : chunks_)
    bytes += chunk->size() / static_cast<std::size_t>(chunk.use_count());
  return bytes;
}

}  // namespace troupe::rpc
