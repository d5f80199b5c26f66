#include "decisions/calls/task_details.hpp"

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/runs/job_inputs.hpp"
#include "core/runs/masked_result.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/nodes/backlog_cutoffs.hpp"
#include "decisions/nodes/backlog_store.hpp"

namespace scheduler {
namespace {

void refuse_if_archived(book& with, const task_name& name) {
  const auto archived = find_archived(with, name.job, name.run);
  if (!archived) return;
  std::string cause = "after keep_runs; read results sooner, or raise the option keep_runs";
  if (archived->summary.is_evicted()) {
    cause = "early, because room was short; read results sooner, or raise the job's quota, "
            "max_mount_bytes or tree.max_bytes";
  }
  refuse(troupe::error_code::no_node,
         troupe::formatted("there is no task {} in the run {} of job {}: a run in the history "
                           "keeps no task details, and this run moved there {}",
                           name.task, name.run, name.job, cause));
}

}  // namespace

task_details details_of(book& with, const task_name& name, const troupe::identities& caller) {
  const auto* const run = with.run(name.job, name.run);
  const auto* const task =
      run == nullptr || is_cut_off(with, name.job, *run) ? nullptr : with.task(name);
  if (run == nullptr) refuse_if_in_backlog(with, name.job, name.run);
  if (run == nullptr) refuse_if_archived(with, name);
  if (task == nullptr)
    refuse(troupe::error_code::no_node,
           troupe::formatted("there is no task {} in the run {} of job {}; check the names with "
                             "`troupe tasks explain`",
                             name.task, name.run, name.job));
  const auto parameters_path = with.parameters_znode(name.job, name.run);
  // A record that this decision has added has no znode yet, and inherits its ACL.
  auto task_path = with.task_znode(name);
  const bool has_own_parameters = parameters_path != task_path;
  while (!with.tree().node(task_path))
    task_path.resize(troupe::parent_path(task_path).size());
  const auto job_path = with.paths().job(name.job);
  const auto require_read = [&](const std::string& path) {
    with.tree().require(job_path, path, troupe::permission_read, caller);
  };
  require_read(task_path);
  if (has_own_parameters && with.tree().node(parameters_path)) require_read(parameters_path);
  const auto& known = with.definition(name.job, run->revision);
  require_read(with.paths().definition(name.job, run->revision));
  const auto& job = known.job;
  task_details details{*task, with.definition(name, *task), with.run_parameters(name.job, name.run),
                       job.grace};
  details.has_secrets = has_secrets(job, details.definition);
  details.has_dependents = !known.downstream[task->definition].empty();
  details.fanned_out = name.task == details.definition.name &&
                       (details.definition.shards > 0 || !details.definition.each_of.empty());
  details.key = key_of_run(name.run, run->key);
  details.tenant = run->tenant;
  return details;
}

std::string incomplete_result_text(const task_name& name, const task_record& task) {
  const auto reason = incomplete_reason(task);
  if (reason.empty()) return {};
  return troupe::formatted("the result of task {} in the run {} of job {} is incomplete: {}",
                           name.task, name.run, name.job, reason);
}

void require_whole_result(book& with, const task_name& name, const task_record& task) {
  const auto text = incomplete_result_text(name, task);
  if (!text.empty() && with.tree().has_level(troupe::feature_level::v0_9))
    refuse(troupe::error_code::incomplete_result, text);
}

}  // namespace scheduler
