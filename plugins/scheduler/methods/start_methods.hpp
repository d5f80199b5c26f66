/// The handlers of the calls that start runs.
#pragma once

#include <optional>

#include <schemas/scheduler.capnp.h>

#include <troupe/sdk/typed_recipe.hpp>

#include "methods/call_context.hpp"

namespace scheduler {

void serve_start_run(call_context& in, wire::Scheduler::StartRunParams::Reader params,
                     wire::Scheduler::StartRunResults::Builder results);

/// Rebuilds the results of a start that has taken effect, and changes nothing. Returns nothing if
/// no run with a start id holds the key.
std::optional<troupe::blob> answer_repeated_start(call_context& in);

}  // namespace scheduler
