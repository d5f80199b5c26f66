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

void output_queue::add_gap() {
  const auto end = position_ + size_;
  if (gaps_.empty() || end - gaps_.back() >= min_overtaken_bytes) gaps_.push_back(end);
}

/// Without a gap, the frame joins the runs. Later gaps lie behind it, so no frame overtakes it.
void output_queue::append_urgent(std::string_view header, std::string_view payload) {
  if (gaps_.empty()) {
    append(header);
    append(payload);
  } else {
    urgent_.append(header).append(payload);
  }
}

std::string_view output_queue::front() const noexcept {
  if (sends_urgent()) return urgent_;
  const auto& [copied, shared] = runs_.front();
  const auto bytes = consumed_ < copied.size() ? std::string_view{copied}.substr(consumed_)
                                               : shared.view().substr(consumed_ - copied.size());
  return urgent_.empty() ? bytes : bytes.substr(0, gaps_.front() - position_);
}

std::string_view output_queue::offer(std::size_t max_bytes) {
  const auto bytes = front().substr(0, max_bytes);
  while (urgent_.empty() && !gaps_.empty() && gaps_.front() < position_ + bytes.size())
    gaps_.pop_front();
  return bytes;
}

void output_queue::consume(std::size_t bytes) {
  TROUPE_CHECK(bytes <= front().size(), "a socket takes only bytes that it was offered");
  if (sends_urgent()) return static_cast<void>(urgent_.erase(0, bytes));
  position_ += bytes;
  while (!gaps_.empty() && gaps_.front() < position_)
    gaps_.pop_front();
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
