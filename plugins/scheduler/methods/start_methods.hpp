/// The handlers of the calls that start runs.
#pragma once

#include <optional>

#include <schemas/scheduler.capnp.h>

#include <troupe/sdk/typed_recipe.hpp>

#include "methods/call_context.hpp"

namespace scheduler {

void serve_start_run(call_context& in, wire::Scheduler::StartRunParams::Reader params,
                     wire::Scheduler::StartRunResults::Builder results);

/// Throws `bad_call` if the list is too large.
void plan_start_list(wire::Scheduler::StartRunsParams::Reader params, call_plan& plan);
/// Leaves out the runs' names, so that the results that are stored for retries stay small.
void serve_start_runs(call_context& in, wire::Scheduler::StartRunsParams::Reader params,
                      wire::Scheduler::StartRunsResults::Builder results);
/// Completes those results.
troupe::blob with_run_names(const troupe::blob& params, const troupe::blob& results);

/// Rebuilds the results of a start that has taken effect, and changes nothing. Returns nothing if
/// the runs that hold its keys cannot tell them.
std::optional<troupe::blob> answer_repeated_start(call_context& in);

}  // namespace scheduler
