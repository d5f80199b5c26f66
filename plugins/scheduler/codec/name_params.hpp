/// Reads the names of jobs, runs and tasks from a call's parameters, and refuses invalid ones.
#pragma once

#include <string>

#include <troupe/base/text.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "codec/capnp_bytes.hpp"
#include "core/runs/job.hpp"
#include "core/runs/names.hpp"

namespace scheduler {

inline std::string checked_name(const std::string& what, capnp::Text::Reader text) {
  auto name = string_of(text);
  if (is_name(name)) return name;
  throw troupe::sdk::bad_call(troupe::formatted(
      "the {} \"{}\" is not a valid name; use 1 to 64 of the characters a-z A-Z 0-9 _ -", what,
      name.substr(0, 80)));
}

std::string job_param(auto params) { return checked_name("job", params.getJob()); }

/// Returns the stored name of the run.
inline std::string checked_run(capnp::Text::Reader text) {
  auto name = resolve_run(string_of(text));
  if (is_run(name)) return name;
  throw troupe::sdk::bad_call(troupe::formatted(
      "the run \"{}\" is not a valid name; write a fire time, such as 20261122T050000Z, or k-KEY "
      "for a run that was started with a key of 1 to 256 bytes",
      troupe::utf8_prefix(name, 80)));
}

std::string run_param(auto params) { return checked_run(params.getRun()); }

inline task_name checked_task(task_name name) {
  if (task_of(entry_of(name))) return name;
  throw troupe::sdk::bad_call(
      troupe::formatted("the task \"{}\" is not a valid name; write the name from the job's "
                        "definition, or NAME~NUMBER for a task of a fan-out",
                        name.task.substr(0, 80)));
}

task_name task_param(auto params) {
  return checked_task({job_param(params), run_param(params), string_of(params.getTask())});
}

}  // namespace scheduler
