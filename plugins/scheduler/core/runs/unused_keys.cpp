#include "core/runs/unused_keys.hpp"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <string_view>

#include <troupe/base/text.hpp>

namespace scheduler {
namespace {

/// A key that has an effect only beside its partner.
struct dependent_key {
  std::string_view key;
  bool is_given = false;
  std::string_view partner;
  bool has_partner = false;
};

std::string first_key_without_partner(std::initializer_list<dependent_key> keys) {
  for (const auto& each : keys) {
    if (!each.is_given || each.has_partner) continue;
    return troupe::formatted("has {}, which has no effect without {}; add that, or remove {}",
                             each.key, each.partner, each.key);
  }
  return {};
}

std::string unused_key_of_job(const job_definition& job) {
  const job_definition defaults{};
  const auto& misfire = job.misfire;
  const auto& overlap = job.overlap;
  const bool has_schedule = !job.schedule.empty();
  const bool can_queue = overlap.policy == overlap_policy::queue ||
                         (overlap.policy == overlap_policy::allow && overlap.backlog > 0);
  return first_key_without_partner({
      {"jitter", job.spread != defaults.spread, "a schedule", has_schedule},
      {"repeat_dst", job.repeat_dst, "a schedule", has_schedule},
      {"misfire", misfire.policy != defaults.misfire.policy, "a schedule", has_schedule},
      {"misfire_tolerance", misfire.tolerance != defaults.misfire.tolerance, "a schedule",
       has_schedule},
      {"start_deadline", misfire.start_deadline != 0, "a schedule", has_schedule},
      {"max_missed", misfire.most_missed != defaults.misfire.most_missed, "`misfire: fire_all`",
       misfire.policy == misfire_policy::fire_all},
      {"max_queued", overlap.most_queued != defaults.overlap.most_queued, "`overlap: queue`",
       can_queue},
      {"tenant_limit", overlap.tenant_limit != 0, "a `backlog`", overlap.backlog > 0},
      {"follow_rule", job.follow_rule != defaults.follow_rule, "`follows`", !job.follows.empty()},
  });
}

std::string unused_retry_key(const retry_rules& retry) {
  if (retry.backoff > retry.longest_backoff && retry.backoff != retry_rules{}.backoff)
    return "has a max_backoff below its backoff, which would cut every wait; raise max_backoff";
  std::set<std::string_view> classes;
  for (const auto& rule : retry.errors) {
    const auto name = troupe::utf8_prefix(rule.error_class, 80);
    if (!classes.insert(rule.error_class).second)
      return troupe::formatted("has two rules in errors for the class \"{}\"; remove one", name);
    if (!rule.retry && rule.backoff != 0) {
      return troupe::formatted("has a rule in errors that gives the class \"{}\" a backoff and "
                               "`retry: false`; remove one of them",
                               name);
    }
  }
  return {};
}

std::string unused_key_of_task(const task_definition& task) {
  const task_definition defaults{};
  const auto problem = first_key_without_partner({
      {"max_items", task.most_items != defaults.most_items, "for_each", !task.each_of.empty()},
      {"rule", task.rule != defaults.rule, "depends_on", !task.upstream.empty()},
      {"cron_environment", task.cron_environment, "a command", !task.command.empty()},
  });
  return problem.empty() ? unused_retry_key(task.retry) : problem;
}

}  // namespace

void raise_default_max_backoff(retry_rules& retry) {
  if (retry.longest_backoff == retry_rules{}.longest_backoff)
    retry.longest_backoff = std::max(retry.longest_backoff, retry.backoff);
}

std::string problem_of_unused_keys(const job_definition& job) {
  if (const auto problem = unused_key_of_job(job); !problem.empty())
    return troupe::formatted("job \"{}\": it {}", job.name, problem);
  for (const auto& task : job.tasks)
    if (const auto problem = unused_key_of_task(task); !problem.empty())
      return troupe::formatted("job \"{}\": the task \"{}\" {}", job.name, task.name, problem);
  return {};
}

}  // namespace scheduler
