/// The inputs of a task that its assignment does not contain.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/cron/schedule.hpp"
#include "core/runs/task_state.hpp"

namespace scheduler::worker {

/// What becomes of a command's result.
enum class result_use : std::uint8_t {
  whole,       ///< Other tasks read it, so a cut or masked result fails the task.
  may_be_cut,  ///< No task depends on this one.
  discarded,   ///< The task has `result: none`.
};

struct task_inputs {
  std::string command;
  std::string parameters;
  /// The results of the upstream tasks that succeeded, by task name.
  std::map<std::string, std::string> upstream;
  /// How long the scheduler keeps the task for a worker that has lost its session.
  duration grace = 0;
  /// The task's state, and whether the scheduler has recorded a start of its current attempt.
  task_state state = task_state::assigned;
  bool was_started = false;
  result_use result = result_use::whole;
  bool cron_environment = false;
  std::string key = {}, tenant = {};  ///< Of the run.
  /// If not empty, says which result in `upstream` is cut or masked.
  std::string incomplete_upstream = {};
};

/// What the scheduler returns as a task's details: all inputs but the upstream results.
struct described_task {
  task_inputs inputs;
  std::vector<std::string> depends_on;
};

}  // namespace scheduler::worker
