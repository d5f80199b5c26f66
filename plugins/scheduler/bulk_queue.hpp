/// The leader's list of runs that have a bulk operation, and of the calls that wait for them.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include <troupe/base/blob.hpp>

#include "decisions/nodes/timers.hpp"

namespace scheduler {

/// Gives the runs their batches in turns. A new leader starts with an empty queue; it finds the
/// operations in the tree, and the clients repeat their calls.
class bulk_queue {
public:
  /// A call whose reply is held back until the operation has finished.
  struct waiting_call {
    std::uint64_t number = 0;
    run_name run;
    troupe::blob reply;
  };

  /// Appends the run unless it is queued.
  void push(const run_name& run);
  /// Removes and returns the first run. The queue must not be empty.
  run_name pop();
  [[nodiscard]] bool empty() const noexcept { return runs_.empty(); }

  /// Also queues the call's run.
  void add_call(waiting_call call);
  /// Returns false if the call does not wait here.
  bool remove_call(std::uint64_t number);
  /// Removes and returns the calls that wait for the run.
  std::vector<waiting_call> take_calls(const run_name& run);

private:
  std::deque<run_name> runs_;                    ///< Has no duplicates.
  std::map<std::uint64_t, waiting_call> calls_;  ///< Each call's run is queued or in a decision.
};

}  // namespace scheduler
