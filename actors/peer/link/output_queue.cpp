#include "actors/peer/link/output_queue.hpp"

#include <troupe/base/check.hpp>

namespace troupe::peer {
namespace {

/// The buffer keeps at most this capacity when it is empty. Its consumed bytes are dropped once
/// they reach this size and are most of it.
constexpr std::size_t max_idle_output_bytes = 256 * 1024;

}  // namespace

void output_queue::append(std::string_view bytes) {
  runs_.back().copied.append(bytes);
  size_ += bytes.size();
}

void output_queue::append(const blob& chunk) {
  if (chunk.size() < min_shared_bytes) return append(chunk.view());
  runs_.back().shared = chunk;
  runs_.emplace_back();
  size_ += chunk.size();
}

std::string_view output_queue::front() const noexcept {
  const auto& [copied, shared] = runs_.front();
  if (consumed_ < copied.size()) return std::string_view{copied}.substr(consumed_);
  return shared.view().substr(consumed_ - copied.size());
}

void output_queue::consume(std::size_t bytes) {
  TROUPE_CHECK(bytes <= front().size(), "a socket takes only bytes that it was offered");
  consumed_ += bytes;
  size_ -= bytes;
  auto& [copied, shared] = runs_.front();
  if (!shared.is_null()) {
    if (consumed_ < copied.size() + shared.size()) return;
    runs_.pop_front();
  } else if (consumed_ == copied.size()) {
    copied.clear();
    if (copied.capacity() > max_idle_output_bytes) std::string{}.swap(copied);
  } else if (consumed_ >= max_idle_output_bytes && consumed_ > copied.size() / 2) {
    copied.erase(0, consumed_);
  } else {
    return;
  }
  consumed_ = 0;
}

}  // namespace troupe::peer
