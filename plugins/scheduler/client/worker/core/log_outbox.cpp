#include "client/worker/core/log_outbox.hpp"

#include <algorithm>

namespace scheduler::worker {
namespace {

void drop_log_bytes_before(std::uint64_t offset, log_chunk& chunk) {
  if (offset <= chunk.offset) return;
  chunk.data.erase(0, offset - chunk.offset);
  chunk.offset = offset;
}

}  // namespace

void log_outbox::started(attempt_id id, const assignment_text& task) {
  outputs_[id] = {task.task, task.attempt, task.fence};
}

void log_outbox::printed(attempt_id id, std::string_view bytes, instant now) {
  const auto found = outputs_.find(id);
  if (bytes.empty() || found == outputs_.end() || ended_.contains(id)) return;
  auto& chunk = found->second;
  const auto end = chunk.offset + chunk.data.size() + bytes.size();
  drop_log_bytes_before(end - std::min<std::uint64_t>(end, max_log_tail_bytes), chunk);
  chunk.data += bytes.substr(bytes.size() - std::min(bytes.size(), max_log_tail_bytes));
  unsent_.insert(id);
  if (!next_round_) next_round_ = now + round_interval;
}

void log_outbox::ended(attempt_id id) {
  due_.erase(id);
  if (unsent_.contains(id))
    ended_.insert(id);
  else
    outputs_.erase(id);
}

std::vector<outgoing_log> log_outbox::take(instant now) {
  // A round ends before the next one starts, so that no attempt starves on a slow connection.
  if (next_round_ && *next_round_ <= now && due_.empty()) {
    next_round_.reset();
    for (const auto id : unsent_)
      if (!ended_.contains(id)) due_.insert(id);
  }
  std::vector<outgoing_log> batch;
  std::size_t bytes = 0;
  for (const auto* ids : {&ended_, &due_}) {
    for (const auto id : *ids) {
      const auto& chunk = outputs_.at(id);
      bytes += chunk.data.size();
      if (batch.size() == max_log_chunks || bytes > max_log_call_bytes) return batch;
      batch.push_back({id, chunk});
    }
  }
  return batch;
}

void log_outbox::sent(const std::vector<outgoing_log>& batch) {
  for (const auto& [id, chunk] : batch) {
    auto& rest = outputs_.at(id);
    drop_log_bytes_before(chunk.offset + chunk.data.size(), rest);
    due_.erase(id);
    if (!rest.data.empty()) continue;
    unsent_.erase(id);
    if (ended_.erase(id) > 0) outputs_.erase(id);
  }
}

}  // namespace scheduler::worker
