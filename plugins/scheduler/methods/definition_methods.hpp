/// The handlers of the calls that define jobs.
#pragma once

#include <optional>

#include <schemas/scheduler.capnp.h>

#include <troupe/sdk/typed_recipe.hpp>

#include "methods/call_context.hpp"

namespace scheduler {

/// Throws `bad_call` if the schedule names two time zones.
void plan_definition(wire::Job::Reader job, call_plan& plan);

void serve_check_job(call_context& in, wire::Scheduler::CheckJobParams::Reader params,
                     wire::Scheduler::CheckJobResults::Builder results);
void serve_define_job(call_context& in, wire::Scheduler::DefineJobParams::Reader params,
                      wire::Scheduler::DefineJobResults::Builder results);

/// Returns the results of `define_job` if the job has that definition already. The caller then
/// needs only the permission to read. Returns nothing for an operator that may redefine the job,
/// because its call makes it the owner of the job's `on_failure`.
std::optional<troupe::blob> answer_identical_definition(call_context& in);

}  // namespace scheduler
