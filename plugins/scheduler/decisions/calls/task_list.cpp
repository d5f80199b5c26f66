#include "decisions/calls/task_list.hpp"

#include <troupe/base/text.hpp>

#include "decisions/nodes/backlog_cutoffs.hpp"
#include "decisions/nodes/backlog_store.hpp"

namespace scheduler {

task_page list_tasks(book& with, const run_name& name, const std::string& after,
                     const troupe::identities& caller) {
  constexpr std::size_t max_tasks = 500, max_bytes = std::size_t{256} << 10U, attempt_bytes = 150;
  const auto& [job, run] = name;
  const auto* const record = with.run(job, run);
  if (record == nullptr) refuse_if_in_backlog(with, job, run);
  if (record == nullptr || is_cut_off(with, job, *record)) {
    refuse(troupe::error_code::no_node,
           troupe::formatted("there is no run {} of job {} outside the history; `describe_run` "
                             "also describes the runs in the history",
                             run, job));
  }
  task_page page;
  std::size_t bytes = 0;
  const auto names = with.task_names(job, run, after, max_tasks);
  for (const auto& task : names) {
    const task_name full_name{job, run, task};
    with.tree().require(with.paths().job(job), with.task_znode(full_name), troupe::permission_read,
                        caller);
    if (const auto* const stored = with.task(full_name)) {
      page.tasks.push_back(outcome_of_task(with, full_name, *stored));
      for (const auto& attempt : stored->attempts)
        bytes += attempt_bytes + attempt.error.size() + attempt.log.size();
    }
    page.next = task;
    if (bytes >= max_bytes) return page;
  }
  if (names.size() < max_tasks) page.next.clear();
  return page;
}

}  // namespace scheduler
