/// The ends of a job's runs for which it is not yet decided whether they start a follower. They are
/// stored with the followed job, because the follower's znodes may be corrupt.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The data of a finished run that followers need. It outlasts the run's record.
struct run_end {
  std::string run;
  instant since = 0;  ///< A run of another job matches if it held the key at this time.
  bool is_repaired = false, is_backfill = false;
  std::string entry = {};  ///< The name of its znode, if it is stored.
};

/// Whether any follower of the job has undecided ends.
bool has_undecided_ends(book& with, const std::string& job);

/// The list of one job and one follower. It has a timer exactly while it is not empty, and a
/// quarantine of either job postpones that timer.
class undecided_ends {
public:
  undecided_ends(book& with, const std::string& job, const std::string& follower);

  [[nodiscard]] std::size_t size();
  /// Returns the path of the timer's entry, or nothing if the list is empty.
  [[nodiscard]] std::string timer();

  /// Returns false without room, or if the list has `limit` entries.
  bool push(const run_end& end, std::size_t limit);
  /// Returns the oldest ends.
  std::vector<run_end> first(std::size_t limit);
  void erase(const run_end& end);
  /// Sets the timer to an elapsed time, or deletes the list if it has become empty.
  void rearm(instant at);

private:
  book& with_;
  const std::string job_, parent_, path_, timer_name_;
};

}  // namespace scheduler
