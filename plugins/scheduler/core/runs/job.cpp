#include "core/runs/job.hpp"

#include <algorithm>
#include <set>
#include <string>

#include <troupe/base/text.hpp>

#include "core/runs/dag.hpp"
#include "core/runs/job_inputs.hpp"

namespace scheduler {

namespace {

using troupe::failure;

bool is_length(duration value) { return value >= 0 && value <= max_duration; }

// Not `quoted`: a std::string argument would select std::quoted.
std::string quote(std::string_view text) { return "\"" + std::string{text.substr(0, 80)} + "\""; }

std::string bad_name(std::string_view what, std::string_view name) {
  return troupe::formatted("has the invalid {} {}; use 1 to 64 of the characters a-z A-Z 0-9 _ -",
                           what, quote(name));
}

/// Empty if nothing is wrong.
std::string problem_of_needs(const demand& needs) {
  if (needs.needs.size() > 16 || needs.labels.size() > 16) {
    return "needs more than 16 resources or labels; remove some";
  }
  for (const auto& [name, amount] : needs.needs) {
    if (!is_name(name)) return bad_name("resource name", name);
    if (amount < 0 || amount > (std::int64_t{1} << 50)) {
      return troupe::formatted("needs {} of {}; write 0 to 2^50", amount, name);
    }
  }
  if (needs.costs.size() > 64) return "has costs for more than 64 labels; remove some";
  for (const auto& [label, cost] : needs.costs) {
    if (!is_name(label)) return bad_name("label", label);
    if (cost < 0 || cost > most_cost) return "has a cost that is out of range; write 0 to 10000";
  }
  for (const auto& label : needs.labels)
    if (!is_name(label)) return bad_name("label", label);
  for (const auto* name : {&needs.apart, &needs.pool, &needs.spread})
    if (!name->empty() && !is_name(*name)) return bad_name("anti_affinity, pool or spread", *name);
  return {};
}

std::string problem_of_limits(const task_definition& task) {
  const auto& limits = task.limits;
  for (const auto length :
       {task.delay, limits.schedule_to_start, limits.start_to_close, limits.schedule_to_close,
        limits.heartbeat, task.retry.backoff, task.retry.longest_backoff, task.promise})
    if (!is_length(length))
      return "has a duration that is negative or over ten years; write 0 to ten years";
  if (task.retry.most_attempts == 0 || task.retry.most_attempts > 1000) {
    return troupe::formatted("has max_attempts {}; write 1 to 1000", task.retry.most_attempts);
  }
  if (task.retry.growth_percent < 100 || task.retry.growth_percent > 1000) {
    return "has a growth_percent that is out of range; write 100 to 1000";
  }
  if (task.retry.errors.size() > 32) return "has more than 32 error rules; remove some";
  return {};
}

std::string problem_of(const task_definition& task) {
  if (task.payload.size() > most_payload) {
    return troupe::formatted(
        "has a payload of {} bytes; at most {} are allowed, so move the content to a file",
        task.payload.size(), most_payload);
  }
  if (task.command.size() > most_payload) {
    return troupe::formatted(
        "has a command of {} bytes; at most {} are allowed, so move the content to a file",
        task.command.size(), most_payload);
  }
  if (task.command.find('\0') != std::string::npos)
    return "has a command with a zero byte; remove that byte";
  if (task.priority < least_priority || task.priority > most_priority) {
    return troupe::formatted("has priority {}; write 0 (lowest) to 9 (highest)", task.priority);
  }
  if (task.weight == 0 || task.weight > 1000)
    return "has a weight that is out of range; write 1 to 1000";
  if (task.most_items > most_tasks) return "has a max_items above the limit of 1000; lower it";
  if (task.shards > 0 && !task.each_of.empty()) {
    return "has both shards and for_each; remove one of them";
  }
  if (auto problem = problem_of_limits(task); !problem.empty()) return problem;
  return problem_of_needs(task.needs);
}

std::string problem_of_upstream(const task_definition& task, const std::set<std::string>& names) {
  std::set<std::string> seen;
  for (const auto& before : task.upstream) {
    if (!names.contains(before))
      return troupe::formatted(
          "depends on {}, which is not a task of this job; correct its depends_on", quote(before));
    if (!seen.insert(before).second)
      return troupe::formatted("depends on {} twice; name it once", quote(before));
  }
  if (!task.near.empty() && !seen.contains(task.near)) {
    return troupe::formatted("is near {}, which is not in its depends_on; add it there",
                             quote(task.near));
  }
  if (!task.each_of.empty() && !seen.contains(task.each_of)) {
    return troupe::formatted("has for_each {}, which is not in its depends_on; add it there",
                             quote(task.each_of));
  }
  return {};
}

std::string problem_of(const job_definition& job) {
  if (!is_name(job.name)) return "it " + bad_name("name", job.name);
  if (job.tasks.empty() || job.tasks.size() > most_tasks) {
    return troupe::formatted("it has {} tasks; write 1 to {}", job.tasks.size(), most_tasks);
  }
  if (tasks_at_first(job) > most_tasks) {
    return troupe::formatted(
        "it has more than {} tasks, shards included; use fewer shards, or split the job",
        most_tasks);
  }
  for (const auto length : {job.spread, job.misfire.tolerance, job.misfire.start_deadline,
                            job.grace, job.cancel_grace, job.promise})
    if (!is_length(length))
      return "it has a duration that is negative or over ten years; write 0 to ten years";
  if (job.misfire.most_missed > 100) return "max_missed is above the limit of 100; lower it";
  if (job.overlap.most_active == 0 || job.overlap.most_active > max_active_limit ||
      job.overlap.most_queued > 100) {
    return "max_active must be 1 to 3000, and max_queued 0 to 100";
  }
  if (job.overlap.backlog > max_backlog) return "backlog is above the limit of 1000000; lower it";
  if (job.overlap.tenant_limit > max_active_limit)
    return "tenant_limit is above the limit of 3000; lower it";
  if (job.days_kept > most_days_kept) return "history_days is above the limit of 3660; lower it";
  if (job.follows.size() > most_followed) {
    return troupe::formatted("it follows more than {} jobs; remove some", most_followed);
  }
  for (std::size_t i = 0; i < job.follows.size(); ++i) {
    if (!is_name(job.follows[i])) return "`follows` " + bad_name("job name", job.follows[i]);
    if (std::count(job.follows.begin(), job.follows.end(), job.follows[i]) > 1) {
      return troupe::formatted("it follows {} twice; name it once", quote(job.follows[i]));
    }
  }
  return {};
}

}  // namespace

std::size_t tasks_at_first(const job_definition& job) noexcept {
  auto tasks = job.tasks.size();
  for (const auto& one : job.tasks)
    tasks += one.shards;
  return tasks;
}

troupe::result<bool> check_job(const job_definition& job) {
  if (job.name.empty()) return failure{"the job needs a name; add the key `name`"};
  const auto name = troupe::formatted("job {}: ", quote(job.name));
  if (auto problem = problem_of(job); !problem.empty()) return failure{name + problem};
  std::set<std::string> names;
  for (const auto& task : job.tasks) {
    if (task.name.empty()) {
      return failure{
          troupe::formatted("{}task {} needs a name; add the key `name`", name, names.size() + 1)};
    }
    if (!is_name(task.name))
      return failure{troupe::formatted("{}a task {}", name, bad_name("name", task.name))};
    if (!names.insert(task.name).second) {
      return failure{troupe::formatted("{}two tasks are named {}; rename one of them", name,
                                       quote(task.name))};
    }
  }
  for (const auto& task : job.tasks) {
    auto problem = problem_of(task);
    if (problem.empty()) problem = problem_of_upstream(task, names);
    if (!problem.empty())
      return failure{troupe::formatted("{}the task {} {}", name, quote(task.name), problem)};
  }
  if (auto problem = problem_of_inputs(job); !problem.empty()) return failure{name + problem};
  if (const auto cycle = find_cycle(job.tasks)) {
    return failure{
        troupe::formatted("{}its dependencies form a cycle: {}; remove one of these dependencies",
                          name, troupe::joined(*cycle, " -> "))};
  }
  return true;
}

troupe::result<bool> check_new_job(const job_definition& job) {
  if (auto checked = check_job(job); !checked) return checked;
  for (const auto& task : job.tasks) {
    for (const auto& rule : task.retry.errors) {
      if (is_length(rule.backoff)) continue;
      return failure{troupe::formatted("job {}: the task {} has a backoff for the error class {} "
                                       "that is negative or over ten years; write 0 to ten years",
                                       quote(job.name), quote(task.name), quote(rule.error_class))};
    }
    if (task.each_of.empty()) continue;
    const auto many = std::any_of(job.tasks.begin(), job.tasks.end(), [&](const auto& one) {
      return one.name == task.each_of && (one.shards > 0 || !one.each_of.empty());
    });
    if (!many) continue;
    return failure{
        troupe::formatted("job {}: the task {} has for_each {}, which is fanned out itself and so "
                          "has no items; add a task between them that produces the items",
                          quote(job.name), quote(task.name), quote(task.each_of))};
  }
  return true;
}

std::string problem_of_placement(const run_placement& placement, const job_definition& job) {
  if (placement.patience < 0 || placement.patience > max_duration)
    return "has a patience that is negative, or over ten years; it is in milliseconds";
  const auto has_costs = [](const task_definition& task) { return !task.needs.costs.empty(); };
  if (placement.patience > 0 && placement.costs.empty() &&
      std::ranges::none_of(job.tasks, has_costs))
    return "has patience, which has no effect without costs; add costs, or remove patience";
  return problem_of_needs({{}, placement.labels, {}, {}, placement.costs});
}

}  // namespace scheduler
