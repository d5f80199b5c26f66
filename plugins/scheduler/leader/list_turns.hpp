/// Lets the callers of `start_runs` take turns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "leader/call_decision.hpp"

namespace scheduler {

/// A mount's decisions run in order, and one list takes as long as hundreds of other calls. So the
/// lists in progress have at most as many runs as one decision handles, and the others wait here.
/// In its turn, a user starts as many of its lists as fit. No other call waits here.
class list_turns {
public:
  void add(const std::string& user, planned_call list);
  /// Returns the lists that may begin. The caller passes each one to `finish` at its end.
  [[nodiscard]] std::vector<planned_call> take_ready();
  void finish(const planned_call& list);
  /// Returns false if the call does not wait here.
  bool remove(std::uint64_t number);

private:
  [[nodiscard]] bool fits(const planned_call& list) const;

  std::map<std::string, std::deque<planned_call>> waiting_;  ///< By user. No queue is empty.
  std::string last_user_;                                    ///< It has had the last turn.
  std::size_t runs_in_progress_ = 0;
};

}  // namespace scheduler
