#include "core/runs/upgrade_changes.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <vector>

#include <troupe/base/text.hpp>

#include "core/runs/job_inputs.hpp"

namespace scheduler {
namespace {

/// Looks for `>(`, and for an `&` that is no part of `&&` or of a redirection. It ignores quotes,
/// and cannot see into a script that the command calls.
bool may_start_background_process(std::string_view command) {
  for (std::size_t i = 1; i < command.size(); ++i) {
    if (command[i] != '&' || std::string_view{"&<>|"}.contains(command[i - 1])) continue;
    if (i + 1 == command.size() || !std::string_view{"&>"}.contains(command[i + 1])) return true;
  }
  return command.contains(">(");
}

}  // namespace

std::string upgrade_changes(const job_definition& job) {
  std::vector<std::string> changes;
  const auto add = [&](std::string_view change, const auto& is_affected) {
    const auto task = std::ranges::find_if(job.tasks, is_affected);
    if (task != job.tasks.end())
      changes.push_back(troupe::formatted("task {} {}", task->name, change));
  };
  add("goes only to `troupe worker --shell`, whatever its labels", [](const task_definition& task) {
    return !task.command.empty() && !task.needs.labels.empty();
  });
  add("waits for its background processes", [](const task_definition& task) {
    return !task.wait_for_children && may_start_background_process(task.command);
  });
  std::set<std::string_view> upstream;
  for (const auto& task : job.tasks)
    upstream.insert(task.upstream.begin(), task.upstream.end());
  add("fails if a secret is in its result", [&](const task_definition& task) {
    return has_secrets(job, task) && upstream.contains(task.name) && !task.discards_result &&
           !job.strict_secrets && !task.strict_secrets;
  });
  return troupe::joined(changes, "; ");
}

}  // namespace scheduler
