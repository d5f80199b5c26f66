/// Reads the inputs of a task that did not come with its assignment.
#pragma once

#include <memory>
#include <optional>

#include <kj/async.h>
#include <kj/timer.h>

#include "client/worker/codec/worker_calls.hpp"

namespace scheduler::worker {

/// Reads the task's `details` if they are absent, and then the upstream results.
/// The promise fails with an exception that names the task that could not be read.
kj::Promise<task_inputs> read_inputs(std::shared_ptr<worker_calls> calls, kj::Timer& timer,
                                     task_name task, std::optional<task_inputs> details);

}  // namespace scheduler::worker
