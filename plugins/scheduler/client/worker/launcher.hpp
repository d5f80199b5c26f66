/// The port through which a worker runs commands.
#pragma once

#include <functional>
#include <string_view>

#include <kj/async.h>

#include "client/worker/core/task_inputs.hpp"
#include "core/znodes/text.hpp"

namespace scheduler::worker {

/// Receives what a command writes to stdout and stderr, in the order in which it is read.
using output_sink = std::function<void(std::string_view bytes)>;

class launcher {
public:
  /// Runs the task, and returns its report when all its processes have ended. Dropping the promise
  /// kills them.
  /// @param stop resolves when the command must end early.
  virtual kj::Promise<report_text> run(const assignment_text& task, const task_inputs& inputs,
                                       kj::Promise<void> stop, output_sink on_output) = 0;

protected:
  ~launcher() = default;
};

}  // namespace scheduler::worker
