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
  outputs_[id] = {.chunk = {task.task, task.attempt, task.fence}};
}

void log_outbox::printed(attempt_id id, std::string_view bytes, instant now) {
  const auto found = outputs_.find(id);
  if (found == outputs_.end() || found->second.has_ended) return;
  auto& chunk = found->second.chunk;
  const auto end = chunk.offset + chunk.data.size() + bytes.size();
  drop_log_bytes_before(end - std::min<std::uint64_t>(end, max_log_tail_bytes), chunk);
  chunk.data += bytes.substr(bytes.size() - std::min(bytes.size(), max_log_tail_bytes));
  if (!next_round_) next_round_ = now + round_interval;
}

void log_outbox::ended(attempt_id id) {
  auto& output = outputs_.at(id);
  output.has_ended = true;
  if (output.chunk.data.empty()) outputs_.erase(id);
}

std::vector<outgoing_log> log_outbox::take(instant now) {
  // A round ends before the next one starts, so that no attempt starves on a slow connection.
  const auto is_due = [](const auto& entry) { return entry.second.is_due; };
  if (next_round_ && *next_round_ <= now && std::ranges::none_of(outputs_, is_due)) {
    next_round_.reset();
    for (auto& [id, output] : outputs_)
      output.is_due = !output.chunk.data.empty();
  }
  std::vector<outgoing_log> batch;
  std::size_t bytes = 0;
  for (const bool of_ended : {true, false}) {
    for (const auto& [id, output] : outputs_) {
      if (output.has_ended != of_ended || !(output.has_ended || output.is_due)) continue;
      bytes += output.chunk.data.size();
      if (batch.size() == max_log_chunks || bytes > max_log_call_bytes) return batch;
      batch.push_back({id, output.chunk});
    }
  }
  return batch;
}

void log_outbox::sent(const std::vector<outgoing_log>& batch) {
  for (const auto& [id, chunk] : batch) {
    auto& output = outputs_.at(id);
    drop_log_bytes_before(chunk.offset + chunk.data.size(), output.chunk);
    output.is_due = false;
    if (output.has_ended && output.chunk.data.empty()) outputs_.erase(id);
  }
}

bool log_outbox::delays_report(attempt_id id) const {
  const auto found = outputs_.find(id);
  return found != outputs_.end() && found->second.has_ended;
}

}  // namespace scheduler::worker
