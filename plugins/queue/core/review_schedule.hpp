/// When the leader must next look at which ready messages.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace queues {

/// Divides the ids of each queue into ranges that one transaction can review, and keeps one due
/// time for each. A backlog thus takes one entry per page of messages, and no work until it is due.
class review_schedule {
public:
  static constexpr std::int64_t never = std::numeric_limits<std::int64_t>::max();

  struct range {
    std::string queue;
    std::string after;                        ///< The range begins behind this id.
    std::optional<std::string> through = {};  ///< Its last id; not set for a queue's last range.
  };
  struct outcome {
    bool is_empty = true;         ///< The review has found no message.
    std::int64_t due_ms = never;  ///< The next review of the part that was reviewed.
    /// The last reviewed id, if the transaction had no room for the rest of the range.
    std::optional<std::string> stopped_at = {};
  };

  /// Makes the range of `id` due at `due_ms` or earlier. Returns false if no range has the id.
  bool advance(const std::string& queue, const std::string& id, std::int64_t due_ms);
  /// The same, but adds a missing range. The empty id stands for the start of the queue.
  void add(const std::string& queue, const std::string& id, std::int64_t due_ms);

  [[nodiscard]] std::int64_t next_due_ms() const;
  /// Returns the range that is due first. Pass it to `finish` before the next `begin`.
  [[nodiscard]] range begin();
  void finish(const range& reviewed, const outcome& found, std::int64_t now_ms);

private:
  using range_key = std::pair<std::string, std::string>;  ///< `queue` and `after`.

  void lower_due(const range_key& key, std::int64_t due_ms);

  std::map<range_key, std::int64_t> due_ms_;
  std::set<std::pair<std::int64_t, range_key>> by_time_;  ///< `due_ms_` without `never`.
};

}  // namespace queues
