/// Makes the changes of a plan of `troupe tasks apply`.
#pragma once

#include <map>
#include <string>

#include "client/commands/apply_plan.hpp"
#include "client/commands/task_verbs.hpp"

namespace troupe::cli {

/// Returns the definition as `task_door` takes it.
std::string job_bytes(const scheduler::job_definition& job);

/// Sends independent definitions together. Stops after a failure, and says how far it has come.
void execute_plan(const apply_plan& plan,
                  const std::map<std::string, scheduler::job_definition>& stored,
                  const task_wish& wish, task_door& door, workplace& at);

}  // namespace troupe::cli
