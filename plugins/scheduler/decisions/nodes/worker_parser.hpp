/// Parses the records of workers for the decisions of one leader.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/znodes/text.hpp"

namespace scheduler {

/// Remembers the last record that it has parsed, because each task rereads its worker's record
/// several times.
class worker_parser {
public:
  /// Returns null for an invalid record. The result lasts until the next call.
  const worker_record* parse(std::string_view text) {
    if (record_ && text == text_) return &*record_;
    record_.reset();
    auto parsed = read_worker(text);
    if (!parsed) return nullptr;
    text_ = text;
    return &record_.emplace(std::move(*parsed));
  }

  /// Whether the worker announces a feature that a ZooKeeper client cannot have.
  bool uses_calls(std::string_view text) {
    const auto* const record = parse(text);
    return record != nullptr && std::ranges::any_of(record->features, [](const auto& feature) {
             return feature == next_task_feature || feature == brief_polls_feature;
           });
  }

private:
  std::string text_;
  std::optional<worker_record> record_;
};

}  // namespace scheduler
