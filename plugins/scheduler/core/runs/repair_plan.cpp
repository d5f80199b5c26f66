#include "core/runs/repair_plan.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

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
  return troupe::formatted("has {} shards instead of {}", after.shards, before.shards);
}

class repair_planner {
public:
  repair_planner(const task_graph& graph, const std::vector<task_record>& tasks,
                 const repair_request& request)
      : graph_(graph), tasks_(tasks), request_(request), planned_(tasks.size()),
        plan_{std::vector(tasks.size(), repair_step::keep)} {}

  repair_plan plan() && {
    for (const auto i : graph_.upstream_first) {
      if (is_root(i)) {
        plan_.steps[i] = request_.root_step;
        planned_[i] = {request_.root_state};
        continue;
      }
      plan_.steps[i] = request_.kind == repair_kind::from_task ? step_below_root(i) : step_for(i);
      planned_[i] = repeats(i) ? task_standing{} : standing_of(tasks_[i]);
      TROUPE_CHECK(!has_old_items(i) || deletes_items(plan_.steps[i]),
                   "a repair keeps the items of a source that it repeats");
    }
    return std::move(plan_);
  }

private:
  [[nodiscard]] bool is_root(std::uint32_t i) const {
    return request_.kind != repair_kind::unsuccessful && i == request_.root;
  }

  [[nodiscard]] bool repeats(std::uint32_t i) const {
    return is_repeated(plan_.steps[i], tasks_[i], nullptr);
  }

  /// A source that is under way can deliver items before the repair's batches reach it.
  [[nodiscard]] bool has_old_items(std::uint32_t i) const {
    const auto source = graph_.nodes[i].source;
    return source && repeats(*source) &&
           (tasks_[i].items > 0 || tasks_[i].expanded || is_under_way(tasks_[*source]));
  }

  [[nodiscard]] repair_step step_below_root(std::uint32_t i) const {
    const bool is_below = std::ranges::any_of(graph_.nodes[i].upstream, [&](auto before) {
      return is_root(before) || plan_.steps[before] != repair_step::keep;
    });
    if (!is_below) return repair_step::keep;
    return has_old_items(i) ? repair_step::new_items : repair_step::all;
  }

  /// Whether the repair takes back an outcome that the task's rule needs, or a result that the
  /// task may have read.
  [[nodiscard]] bool loses_input(std::uint32_t i, readiness verdict) const {
    return std::ranges::any_of(graph_.nodes[i].upstream, [&](auto before) {
      const auto stored = tasks_[before].state;
      return is_over(stored) && !is_over(planned_[before].state) &&
             (verdict != readiness::go || stored == task_state::succeeded);
    });
  }

  /// Whether the task has ended by a decision that still holds: an operator's, or its rule's.
  [[nodiscard]] bool stays_ended(const task_record& task, readiness verdict) const {
    if (task.why == reason::marked_success) return true;
    if (request_.kind == repair_kind::unsuccessful) return false;
    return task.state == task_state::cancelled || task.why == reason::skip_requested ||
           (standing_of(task).is_skipped_by_rule && verdict == readiness::skip);
  }

  repair_step step_for(std::uint32_t i) {
    const auto& task = tasks_[i];
    const auto verdict = derive_readiness(graph_, i, [&](auto other) { return planned_[other]; });
    const bool stays = stays_ended(task, verdict);
    if (has_old_items(i)) return stays ? repair_step::drop_items : repair_step::new_items;
    const bool is_stale = loses_input(i, verdict);
    if (stays && is_stale && task.expanded) {
      plan_.stale_groups.push_back(i);
      return repair_step::keep;
    }
    const bool is_rerun = request_.kind == repair_kind::unsuccessful;
    const auto usual = is_rerun ? repair_step::unsuccessful : repair_step::keep;
    if (stays) return usual;
    if (standing_of(task).is_skipped_by_rule) return is_rerun ? usual : repair_step::skipped;
    const bool has_started = task.expanded || is_under_way(task) ||
                             task.state == task_state::succeeded || task.state == task_state::dead;
    return (is_stale && has_started) || (task.stale && task.expanded) ? repair_step::all : usual;
  }

  const task_graph& graph_;
  const std::vector<task_record>& tasks_;
  const repair_request& request_;
  std::vector<task_standing> planned_;  ///< The outcomes after the repair, as far as it is planned.
  repair_plan plan_;
};

}  // namespace

repair_plan plan_repair(const task_graph& graph, const std::vector<task_record>& tasks,
                        const repair_request& request) {
  TROUPE_CHECK(tasks.size() == graph.nodes.size() && request.root < tasks.size(),
               "a repair does not fit its run's graph");
  return repair_planner{graph, tasks, request}.plan();
}

bool is_under_way(const task_record& task) {
  if (is_over(task.state)) return false;
  const auto state = task.state == task_state::paused ? task.before : task.state;
  return state != task_state::blocked || task.expanded;
}

bool is_repeated(repair_step step, const task_record& task, const task_record* group) {
  switch (step) {
  case repair_step::unsuccessful:
    // The items of a group that an operator marked as succeeded before they started stay skipped.
    return is_over(task.state) && task.state != task_state::succeeded &&
           (group == nullptr || group->state != task_state::succeeded || group->expanded);
  case repair_step::skipped:
    return standing_of(task).is_skipped_by_rule;
  case repair_step::all:
  case repair_step::new_items:
    return is_over(task.state) || is_under_way(task);
  case repair_step::keep:
  case repair_step::succeed_items:
  case repair_step::skip_items:
  case repair_step::drop_items:
    break;
  }
  return false;
}

std::string graph_difference(const std::vector<task_definition>& before,
                             const std::vector<task_definition>& after) {
  const auto old_names = defined_names(before);
  const auto new_names = defined_names(after);
  if (const auto removed = first_missing(old_names, new_names); !removed.empty())
    return troupe::formatted("the task {} was removed", removed);
  if (const auto added = first_missing(new_names, old_names); !added.empty())
    return troupe::formatted("the task {} was added", added);
  for (std::size_t i = 0; i < before.size(); ++i)
    if (const auto change = task_difference(before[i], after[i]); !change.empty())
      return troupe::formatted("the task \"{}\" {}", before[i].name, change);
  return {};
}

}  // namespace scheduler
