/// Tells in a run's explanation which of its tasks hang, or wait at a stalled worker.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The notes describe the present, so they are never stored. It reads each worker once.
class hang_notes {
public:
  explicit hang_notes(book& with) : with_(with) {}

  /// Extends the notes of a copy of the task's attempts.
  void add(const task_name& name, task_state state, std::vector<attempt_record>& attempts);

private:
  struct worker_state {
    std::vector<std::string> hung = {};
    bool is_stalled = false;
  };

  const worker_state& state_of(const std::string& worker);

  book& with_;
  std::map<std::string, worker_state> workers_;
};

}  // namespace scheduler
