#include "worker/core/secret_masker.hpp"

#include <algorithm>
#include <utility>

namespace scheduler::worker {

void secret_masker::matcher::advance(char byte) {
  while (matched > 0 && value[matched] != byte)
    matched = border[matched];
  if (value[matched] == byte) ++matched;
}

secret_masker::secret_masker(const variables& secrets) {
  for (const auto& [name, value] : secrets) {
    if (value.empty()) continue;
    matcher automaton{value, std::vector<std::size_t>(value.size() + 1)};
    for (std::size_t i = 1; i < value.size(); ++i) {
      automaton.advance(value[i]);
      automaton.border[i + 1] = automaton.matched;
    }
    automaton.matched = 0;
    matchers_.push_back(std::move(automaton));
  }
}

std::string secret_masker::add(std::string_view bytes) {
  if (matchers_.empty()) return std::string{bytes};
  auto end = offset_ + pending_.size();
  pending_ += bytes;
  for (const char byte : bytes) {
    ++end;
    for (auto& automaton : matchers_) {
      automaton.advance(byte);
      if (automaton.matched < automaton.value.size()) continue;
      hide({end - automaton.matched, end});
      automaton.matched = automaton.border[automaton.matched];
    }
  }
  std::size_t held = 0;
  for (const auto& automaton : matchers_)
    held = std::max(held, automaton.matched);
  // After `finish`, a partial match is no longer pending.
  return emit(pending_.size() - std::min(held, pending_.size()));
}

void secret_masker::hide(range occurrence) {
  while (!hidden_.empty() && hidden_.back().end >= occurrence.begin) {
    occurrence.begin = std::min(occurrence.begin, hidden_.back().begin);
    hidden_.pop_back();
  }
  hidden_.push_back(occurrence);
}

std::string secret_masker::emit(std::size_t count) {
  std::string output;
  const auto limit = offset_ + count;
  for (auto position = offset_; position < limit;) {
    const auto next = hidden_.empty() ? range{limit, limit} : hidden_.front();
    const bool is_hidden = next.begin <= position;
    const auto end = std::min(is_hidden ? next.end : next.begin, limit);
    if (!is_hidden)
      output.append(pending_, position - offset_, end - position);
    else if (!ends_with_mask_)
      output += "***";
    if (is_hidden && end == next.end) hidden_.pop_front();
    ends_with_mask_ = is_hidden;
    position = end;
  }
  pending_.erase(0, count);
  offset_ = limit;
  return output;
}

std::string masked(std::string_view text, const variables& secrets) {
  secret_masker masker{secrets};
  const auto start = masker.add(text);
  return start + masker.finish();
}

}  // namespace scheduler::worker
