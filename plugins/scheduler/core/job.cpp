#include "core/job.hpp"

#include <algorithm>
#include <set>
#include <string>

#include "core/dag.hpp"

namespace scheduler {

namespace {

using troupe::failure;

/// An upper bound for every length of time: ten years.
constexpr duration longest = std::int64_t{3653} * 86'400'000;

bool is_length(duration value) { return value >= 0 && value <= longest; }

// Not `quoted`: a std::string argument would select std::quoted.
std::string quote(std::string_view text) { return "\"" + std::string{text.substr(0, 80)} + "\""; }

std::string bad_name(std::string_view what, std::string_view name) {
  return std::string{what} + " " + quote(name) + ": a name is 1 to 64 of a-z A-Z 0-9 _ and -";
}

/// Empty if nothing is wrong.
std::string problem_of_needs(const demand& needs) {
  if (needs.needs.size() > 16 || needs.labels.size() > 16) {
    return "needs more than 16 resources or labels";
  }
  for (const auto& [name, amount] : needs.needs) {
    if (!is_name(name)) return bad_name("the resource", name);
    if (amount < 0 || amount > (std::int64_t{1} << 50)) {
      return "needs " + std::to_string(amount) + " of " + name + "; write 0 to 2^50";
    }
  }
  if (needs.costs.size() > 64) return "has costs for more than 64 labels";
  for (const auto& [label, cost] : needs.costs) {
    if (!is_name(label)) return bad_name("the label", label);
    if (cost < 0 || cost > most_cost) return "has a cost that is not 0 to 10000";
  }
  for (const auto& label : needs.labels)
    if (!is_name(label)) return bad_name("the label", label);
  for (const auto* name : {&needs.apart, &needs.pool, &needs.spread})
    if (!name->empty() && !is_name(*name)) return bad_name("the word", *name);
  return {};
}

std::string problem_of_limits(const task_definition& task) {
  const auto& limits = task.limits;
  for (const auto length :
       {task.delay, limits.schedule_to_start, limits.start_to_close, limits.schedule_to_close,
        limits.heartbeat, task.retry.backoff, task.retry.longest_backoff, task.promise})
    if (!is_length(length)) return "a length of time is negative or more than ten years";
  if (task.retry.most_attempts == 0 || task.retry.most_attempts > 1000) {
    return "may be tried " + std::to_string(task.retry.most_attempts) + " times; write 1 to 1000";
  }
  if (task.retry.growth_percent < 100 || task.retry.growth_percent > 1000) {
    return "has a back-off that grows by less than 100 % or more than 1000 %";
  }
  if (task.retry.errors.size() > 32) return "has rules for more than 32 classes of errors";
  return {};
}

std::string problem_of(const task_definition& task) {
  if (task.payload.size() > most_payload) {
    return "has a payload of " + std::to_string(task.payload.size()) + " bytes; at most " +
           std::to_string(most_payload) + " are allowed";
  }
  if (task.command.size() > most_payload) {
    return "has a command of " + std::to_string(task.command.size()) + " bytes; at most " +
           std::to_string(most_payload) + " are allowed";
  }
  if (task.command.find('\0') != std::string::npos) return "has a command with a zero byte";
  if (task.priority < least_priority || task.priority > most_priority) {
    return "has priority " + std::to_string(task.priority) + "; it is 0 to 9, higher first";
  }
  if (task.weight == 0 || task.weight > 1000) return "has a weight that is not 1 to 1000";
  if (task.most_items > most_tasks) return "may become more than 1000 tasks";
  if (task.shards > 0 && !task.each_of.empty()) {
    return "has shards, and is one for each item as well; take one of both";
  }
  if (auto problem = problem_of_limits(task); !problem.empty()) return problem;
  return problem_of_needs(task.needs);
}

std::string problem_of_upstream(const task_definition& task, const std::set<std::string>& names) {
  std::set<std::string> seen;
  for (const auto& before : task.upstream) {
    if (!names.contains(before)) return "waits for " + quote(before) + ", which is no task";
    if (!seen.insert(before).second) return "waits for " + quote(before) + " twice";
  }
  if (!task.near.empty() && !seen.contains(task.near)) {
    return "is near " + quote(task.near) + ", which is not among the tasks upstream";
  }
  if (!task.each_of.empty() && !seen.contains(task.each_of)) {
    return "is one for each of the items of " + quote(task.each_of) +
           ", which is not among the tasks upstream";
  }
  return {};
}

std::string problem_of(const job_definition& job) {
  if (!is_name(job.name)) return bad_name("the job", job.name);
  if (job.tasks.empty() || job.tasks.size() > most_tasks) {
    return "it has " + std::to_string(job.tasks.size()) + " tasks; write 1 to " +
           std::to_string(most_tasks);
  }
  if (tasks_at_first(job) > most_tasks) {
    return "its tasks and their shards are more than " + std::to_string(most_tasks);
  }
  for (const auto length : {job.spread, job.misfire.tolerance, job.misfire.start_deadline,
                            job.grace, job.cancel_grace, job.promise})
    if (!is_length(length)) return "a length of time is negative or more than ten years";
  if (job.misfire.most_missed > 100) return "it makes up for more than 100 missed instants";
  if (job.overlap.most_active == 0 || job.overlap.most_active > 100 ||
      job.overlap.most_queued > 100) {
    return "of its runs, 1 to 100 may be active and 0 to 100 may wait";
  }
  if (job.days_kept > most_days_kept) return "its history is kept for more than ten years";
  if (job.follows.size() > most_followed) {
    return "it follows more than " + std::to_string(most_followed) + " jobs";
  }
  for (std::size_t i = 0; i < job.follows.size(); ++i) {
    if (!is_name(job.follows[i])) return bad_name("the job", job.follows[i]);
    if (std::count(job.follows.begin(), job.follows.end(), job.follows[i]) > 1) {
      return "it follows " + quote(job.follows[i]) + " twice";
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

bool is_name(std::string_view text) noexcept {
  return !text.empty() && text.size() <= 64 && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-';
  });
}

troupe::result<bool> check_job(const job_definition& job) {
  const auto name = "job " + quote(job.name) + ": ";
  if (auto problem = problem_of(job); !problem.empty()) return failure{name + problem};
  std::set<std::string> names;
  for (const auto& task : job.tasks) {
    if (!is_name(task.name)) return failure{name + bad_name("the task", task.name)};
    if (!names.insert(task.name).second) {
      return failure{name + "two tasks are called " + quote(task.name)};
    }
  }
  for (const auto& task : job.tasks) {
    auto problem = problem_of(task);
    if (problem.empty()) problem = problem_of_upstream(task, names);
    if (!problem.empty()) return failure{name + "the task " + quote(task.name) + " " + problem};
  }
  if (const auto cycle = find_cycle(job.tasks)) {
    std::string text = name + "its tasks wait for one another: ";
    for (std::size_t i = 0; i < cycle->size(); ++i)
      text += (i == 0 ? "" : " -> ") + (*cycle)[i];
    return failure{text + "; take one of these dependencies away"};
  }
  return true;
}

troupe::result<bool> check_new_job(const job_definition& job) {
  if (auto checked = check_job(job); !checked) return checked;
  for (const auto& task : job.tasks) {
    if (task.each_of.empty()) continue;
    const auto many = std::any_of(job.tasks.begin(), job.tasks.end(), [&](const auto& one) {
      return one.name == task.each_of && (one.shards > 0 || !one.each_of.empty());
    });
    if (!many) continue;
    return failure{"job " + quote(job.name) + ": the task " + quote(task.name) +
                   " is one for each of the items of " + quote(task.each_of) +
                   ", which is many tasks itself and has none; put a task between them that "
                   "gives the items"};
  }
  return true;
}

}  // namespace scheduler
