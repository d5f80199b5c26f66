#include "core/review_schedule.hpp"

#include <iterator>

#include <troupe/base/check.hpp>

namespace queues {

void review_schedule::lower_due(const range_key& key, std::int64_t due_ms) {
  auto& current = due_ms_.try_emplace(key, never).first->second;
  if (current <= due_ms) return;
  by_time_.erase({current, key});
  by_time_.emplace(due_ms, key);
  current = due_ms;
}

bool review_schedule::advance(const std::string& queue, const std::string& id,
                              std::int64_t due_ms) {
  const auto next = due_ms_.lower_bound({queue, id});
  if (next == due_ms_.begin() || std::prev(next)->first.first != queue) return false;
  lower_due(std::prev(next)->first, due_ms);
  return true;
}

void review_schedule::add(const std::string& queue, const std::string& id, std::int64_t due_ms) {
  if (!advance(queue, id, due_ms)) lower_due({queue, ""}, due_ms);
}

std::int64_t review_schedule::next_due_ms() const {
  return by_time_.empty() ? never : by_time_.begin()->first;
}

review_schedule::range review_schedule::begin() {
  TROUPE_CHECK(!by_time_.empty(), "a review begins although no range is scheduled");
  const auto first = due_ms_.find(by_time_.begin()->second);
  by_time_.erase(by_time_.begin());
  first->second = never;
  range due{first->first.first, first->first.second};
  if (const auto next = std::next(first); next != due_ms_.end() && next->first.first == due.queue)
    due.through = next->first.second;
  return due;
}

void review_schedule::finish(const range& reviewed, const outcome& found, std::int64_t now_ms) {
  const range_key key{reviewed.queue, reviewed.after};
  lower_due(key, found.due_ms);
  if (found.stopped_at) lower_due({reviewed.queue, *found.stopped_at}, now_ms);
  // A range that became due during its review may have new messages.
  if (found.is_empty && due_ms_.at(key) == never) due_ms_.erase(key);
}

}  // namespace queues
