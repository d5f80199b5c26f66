/// The outcome of a run, and its text form in `describeRun` and in the history's znodes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "decisions/calls/queries.hpp"

namespace scheduler {

struct task_outcome {
  std::string name;
  task_state state = task_state::blocked;
  reason why = reason::created;
  instant first_ready = 0;
  std::uint32_t attempt_count = 0;
  bool overdue = false;
  std::vector<attempt_record> attempts = {};  ///< Each text has at most 200 bytes.
};

struct run_outcome {
  std::optional<run_facts> summary = {};  ///< Empty if `text` describes no run.
  std::vector<task_outcome> tasks = {};   ///< The tasks that fit into `text`.
  std::string text = {};
};

/// Shortens an outcome in the history to the line of the run.
std::string without_tasks(std::string_view stored);

/// Describes a run from its records, or else from the history. For an empty `run`, or a fire time
/// without a run, there is only a text. Refuses any other run that does not exist.
run_outcome load_outcome(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
