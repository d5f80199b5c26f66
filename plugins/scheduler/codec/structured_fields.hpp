/// The fields of calls that stand beside the text forms of ZooKeeper clients and of the history.
#pragma once

#include <string>
#include <string_view>

#include <schemas/scheduler.capnp.h>

#include "decisions/runs/queries.hpp"
#include "decisions/runs/task_details.hpp"

namespace scheduler {

/// Return the text form, whichever form the caller gave.
/// @throws troupe::sdk::bad_call
std::string record_text(wire::Scheduler::RegisterParams::Reader from);
std::string report_text_of(wire::Report::Reader from);

/// Leaves the fields empty if the text is no assignment.
void put_assignment(std::string_view text, wire::Assignment::Builder to);
/// Leaves the fields empty if the text describes no run.
void put_outcome(std::string_view text, wire::Scheduler::DescribeRunResults::Builder to);
void put_run(const run_facts& run, wire::RunFacts::Builder to);
void put_task(const task_details& task, wire::TaskDetails::Builder to);

}  // namespace scheduler
