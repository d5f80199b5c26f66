/// Parses the records of workers for the decisions of one leader.
#pragma once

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

private:
  std::string text_;
  std::optional<worker_record> record_;
};

}  // namespace scheduler
