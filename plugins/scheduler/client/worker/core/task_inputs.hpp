/// The inputs of a task that its assignment does not contain.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/znodes/text.hpp"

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
  bool is_lost = false;      ///< The task is LOST.
  bool was_started = false;  ///< The scheduler has recorded a start of the current attempt.
  result_use result = result_use::whole;
  bool cron_environment = false;
  std::string key = {}, tenant = {};  ///< Of the run.
  /// If not empty, says which upstream result is cut or masked.
  std::string incomplete_upstream = {};
  /// The upstream tasks whose results the driver has yet to read.
  std::vector<std::string> unread_upstream = {};
};

/// An assignment in the reply to a poll or a report.
struct received_task : assignment_text {
  std::optional<task_inputs> details = {};
  bool is_started = false;  ///< The report's `start_next` has made the task RUNNING.
};

}  // namespace scheduler::worker
