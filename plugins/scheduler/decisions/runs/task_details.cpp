#include "decisions/runs/task_details.hpp"

namespace scheduler {

task_details details_of(book& with, const task_name& name, const troupe::identities& caller) {
  const auto* const run = with.run(name.job, name.run);
  const auto* const task = run == nullptr ? nullptr : with.task(name);
  if (task == nullptr)
    refuse(troupe::error_code::no_node, "there is no task " + name.task + " in the run " +
                                            name.run + " of job " + name.job +
                                            "; check the names with `troupe tasks explain` (a run "
                                            "in the history keeps no task details)");
  const auto parameters_path = with.paths().run(name.job, name.run) + "/~params";
  for (const auto& path :
       {with.paths().task(name), parameters_path, with.paths().definition(name.job, run->revision)})
    if (with.tree().node(path))
      with.tree().require(with.paths().job(name.job), path, troupe::permission_read, caller);
  const auto parameters = with.tree().node(parameters_path);
  return {*task, with.definition(name, *task),
          parameters ? std::string{parameters->data.view()} : std::string{},
          with.definition(name.job, run->revision).job.grace};
}

}  // namespace scheduler
