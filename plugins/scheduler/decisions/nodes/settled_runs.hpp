/// What compaction has learned about the old runs of a large job, so that it need not read them in
/// every pass. A million failed runs can stay for days.
#pragma once

#include <algorithm>
#include <iterator>
#include <map>
#include <string>

#include <troupe/base/check.hpp>

#include "core/cron/schedule.hpp"

namespace scheduler {

/// Divides the beginning of a job's `run_order` into ranges of about one page. A range that is
/// wrongly due costs one page. Only a decision that has changed nothing in a range may postpone
/// it, because a rollback does not reach this class.
class settled_runs {
public:
  /// The default is a range about which nothing is known.
  struct range {
    instant due = 0;            ///< No run needs a visit before this elapsed time.
    bool has_successes = true;  ///< It may have a finished run that has not failed.
  };

  /// Describes the entries after `after`, up to and including `last`.
  void assign(const std::string& after, const std::string& last, range known) {
    TROUPE_CHECK(after < last, "a range has an entry");
    if (!after.empty()) {
      const auto around = ranges_.lower_bound(after);
      ranges_.try_emplace(after, around == ranges_.end() ? range{} : around->second);
    }
    ranges_.erase(ranges_.upper_bound(after), ranges_.upper_bound(last));
    ranges_[last] = known;
  }

  void note_end(const std::string& entry, instant due, bool has_failed) {
    const auto around = ranges_.lower_bound(entry);
    if (around == ranges_.end()) return;
    around->second.due = std::min(around->second.due, due);
    if (!has_failed) around->second.has_successes = true;
  }

  /// These return the cursor, moved past the ranges that a walk need not read.
  [[nodiscard]] std::string skip_until_due(const std::string& cursor, instant now) const {
    return skip(cursor, [now](const range& next) { return next.due > now; });
  }
  [[nodiscard]] std::string skip_until_success(const std::string& cursor) const {
    return skip(cursor, [](const range& next) { return !next.has_successes; });
  }

private:
  [[nodiscard]] std::string skip(const std::string& cursor, auto is_skipped) const {
    const auto first = ranges_.upper_bound(cursor);
    auto next = first;
    while (next != ranges_.end() && is_skipped(next->second))
      ++next;
    return next == first ? cursor : std::prev(next)->first;
  }

  /// By their last entries. Each range begins where the previous one ends.
  std::map<std::string, range> ranges_;
};

}  // namespace scheduler
