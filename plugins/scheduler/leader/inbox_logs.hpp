/// The recent changes of large inboxes, so that a poll need not list all of a worker's tasks.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include <troupe/base/text.hpp>

#include "methods/call_context.hpp"

namespace scheduler {

/// A cursor names a log and a position in it. A log has every change after each of its valid
/// cursors, so a log that grows too long is dropped. That also frees the log of a lost worker.
class inbox_logs {
public:
  struct changes {
    std::set<std::string> names;
    std::string cursor;  ///< The position after them.
  };

  /// Returns the cursor for a read of the whole inbox that is submitted now. Earlier cursors become
  /// invalid. `random` tells the log from those of other terms.
  std::string restart(const std::string& worker, std::uint64_t random) {
    return (logs_[worker] = inbox_log{random}).cursor_at(0);
  }

  void erase(const std::string& worker) { logs_.erase(worker); }

  void note(const std::string& worker, std::string_view assignment) {
    const auto found = logs_.find(worker);
    if (found == logs_.end()) return;
    found->second.names.emplace_back(assignment);
    if (found->second.names.size() >= large_inbox_entries) logs_.erase(found);
  }

  /// Forgets the changes before `cursor`. Returns nothing if the cursor is invalid.
  std::optional<changes> since(const std::string& worker, std::string_view cursor) {
    const auto found = logs_.find(worker);
    if (found == logs_.end()) return std::nullopt;
    auto& log = found->second;
    const auto position = troupe::parse_number<std::uint64_t>(cursor.substr(cursor.find('-') + 1));
    const auto end = log.first + log.names.size();
    if (!position || *position < log.first || *position > end || cursor != log.cursor_at(*position))
      return std::nullopt;
    for (; log.first < *position; ++log.first)
      log.names.pop_front();
    return changes{std::set<std::string>(log.names.begin(), log.names.end()), log.cursor_at(end)};
  }

private:
  struct inbox_log {
    std::uint64_t id = 0;
    std::uint64_t first = 0;  ///< The position of the first name.
    std::deque<std::string> names = {};

    [[nodiscard]] std::string cursor_at(std::uint64_t position) const {
      return std::to_string(id) + "-" + std::to_string(position);
    }
  };

  std::map<std::string, inbox_log> logs_;  ///< By worker.
};

}  // namespace scheduler
