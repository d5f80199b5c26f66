#include "decisions/runs/repair_rules.hpp"

#include <algorithm>
#include <set>

namespace scheduler {
namespace {

/// Returns the first name of `names` that `others` lacks, in quotes, or an empty text.
std::string first_missing(const std::vector<std::string>& names,
                          const std::vector<std::string>& others) {
  const std::set<std::string> present{others.begin(), others.end()};
  for (const auto& name : names)
    if (!present.contains(name)) return "\"" + name + "\"";
  return {};
}

std::vector<std::string> defined_names(const std::vector<task_definition>& tasks) {
  std::vector<std::string> names(tasks.size());
  std::ranges::transform(tasks, names.begin(), &task_definition::name);
  return names;
}

std::string task_difference(const task_definition& before, const task_definition& after) {
  // A task's record names its definition by position.
  if (before.name != after.name) return "has moved within `tasks`";
  if (const auto added = first_missing(after.upstream, before.upstream); !added.empty())
    return "now depends on " + added;
  if (const auto removed = first_missing(before.upstream, after.upstream); !removed.empty())
    return "no longer depends on " + removed;
  if (before.each_of != after.each_of) return "has another `for_each`";
  if (before.shards == after.shards) return {};
  return "has " + std::to_string(after.shards) + " shards instead of " +
         std::to_string(before.shards);
}

}  // namespace

bool is_repeated(repair_step step, const task_record& task, const task_record* group) {
  if (!is_over(task.state)) return false;
  switch (step) {
  case repair_step::unsuccessful:
    // The items of a group that an operator marked as succeeded before they started stay skipped.
    return task.state != task_state::succeeded &&
           (group == nullptr || group->state != task_state::succeeded || group->expanded);
  case repair_step::skipped:
    // An expanded group is skipped because of its items.
    return task.state == task_state::skipped && task.why == reason::upstream_rule && !task.expanded;
  case repair_step::all:
  case repair_step::new_items:
    return true;
  case repair_step::keep:
  case repair_step::succeed_items:
  case repair_step::skip_items:
    break;
  }
  return false;
}

std::vector<std::uint32_t> upstream_first(const known_job& known) {
  const auto& tasks = known.job.tasks;
  std::vector<std::uint32_t> order;
  std::vector<std::size_t> waiting(tasks.size());
  for (std::uint32_t i = 0; i < tasks.size(); ++i) {
    waiting[i] = tasks[i].upstream.size();
    if (waiting[i] == 0) order.push_back(i);
  }
  for (std::size_t done = 0; done < order.size(); ++done)
    for (const auto next : known.downstream[order[done]])
      if (--waiting[next] == 0) order.push_back(next);
  return order;
}

std::string graph_difference(const std::vector<task_definition>& before,
                             const std::vector<task_definition>& after) {
  const auto old_names = defined_names(before);
  const auto new_names = defined_names(after);
  if (const auto removed = first_missing(old_names, new_names); !removed.empty())
    return "the task " + removed + " was removed";
  if (const auto added = first_missing(new_names, old_names); !added.empty())
    return "the task " + added + " was added";
  for (std::size_t i = 0; i < before.size(); ++i)
    if (const auto change = task_difference(before[i], after[i]); !change.empty())
      return "the task \"" + before[i].name + "\" " + change;
  return {};
}

}  // namespace scheduler
