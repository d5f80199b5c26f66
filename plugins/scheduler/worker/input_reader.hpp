/// Reads a task's inputs from the scheduler's znodes.
#pragma once

#include <memory>
#include <string>

#include <kj/async.h>

#include <troupe/client/session.hpp>

#include "core/znodes/layout.hpp"
#include "worker/core/task_inputs.hpp"

namespace scheduler::worker {

/// The promise fails with an exception that names the znode that could not be read.
kj::Promise<task_inputs> read_inputs(std::shared_ptr<troupe::client::session> session, layout paths,
                                     task_name task);

}  // namespace scheduler::worker
