/// Reads a task's inputs from the scheduler's znodes.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include <kj/async.h>

#include <troupe/client/session.hpp>

#include "client/worker/core/task_inputs.hpp"
#include "core/znodes/layout.hpp"

namespace scheduler::worker {

/// Reads only the upstream results if the task is `described`.
/// The promise fails with an exception that names the znode that could not be read.
kj::Promise<task_inputs> read_inputs(std::shared_ptr<troupe::client::session> session, layout paths,
                                     task_name task, std::optional<described_task> described);

}  // namespace scheduler::worker
