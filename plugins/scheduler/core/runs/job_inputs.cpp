#include "core/runs/job_inputs.hpp"

#include <algorithm>
#include <set>

#include <troupe/base/text.hpp>

#include "core/cron/dates.hpp"
#include "core/znodes/text.hpp"

namespace scheduler {

namespace {

constexpr std::size_t max_variables = 64, max_secret_names = 32, max_skip_dates = 400;
constexpr std::size_t max_variable_name_bytes = 128, max_env_bytes = std::size_t{16} * 1024;
constexpr std::size_t max_failure_target_bytes = 2048, max_job_set_bytes = 1024;

bool is_control_byte(char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }

std::string quoted_input(std::string_view text) {
  std::string shown{text.substr(0, 80)};
  std::ranges::replace_if(shown, is_control_byte, '?');
  return "\"" + shown + "\"";
}

std::string over_input_limit(std::size_t count, std::string_view what, std::size_t limit) {
  return troupe::formatted("has {} {}; at most {} are allowed", count, what, limit);
}

/// A secret's name is also a file name. These characters cannot leave the secrets directory.
std::string problem_of_variable_name(std::string_view key, const std::string& name) {
  const auto start = troupe::formatted("has the name {} in {}", quoted_input(name), key);
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto is_allowed = [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || is_digit(c);
  };
  if (name.empty() || name.size() > max_variable_name_bytes || is_digit(name.front()) ||
      !std::ranges::all_of(name, is_allowed))
    return start + "; use 1 to 128 of the characters a-z A-Z 0-9 _, and no digit at the start";
  if (name.starts_with("TROUPE_"))
    return start + "; the prefix TROUPE_ is reserved, so choose another name";
  return {};
}

std::string problem_of_environment(const variables& env, const std::vector<std::string>& secrets) {
  if (env.size() > max_variables)
    return over_input_limit(env.size(), "variables in env", max_variables);
  if (secrets.size() > max_secret_names)
    return over_input_limit(secrets.size(), "secrets", max_secret_names);
  std::size_t bytes = 0;
  for (const auto& [name, value] : env) {
    if (auto problem = problem_of_variable_name("env", name); !problem.empty()) return problem;
    if (value.find('\0') != std::string::npos)
      return troupe::formatted("has a zero byte in the variable {}; remove that byte", name);
    bytes += name.size() + value.size();
  }
  if (bytes > max_env_bytes)
    return over_input_limit(bytes, "bytes in env", max_env_bytes) + ", so move values to a file";
  for (const auto& name : secrets) {
    if (auto problem = problem_of_variable_name("secrets", name); !problem.empty()) return problem;
    if (env.contains(name))
      return troupe::formatted("has {} in both env and secrets; remove one of them", name);
  }
  return {};
}

std::string problem_of_skip_dates(const job_definition& job) {
  if (job.skip_dates.size() > max_skip_dates)
    return over_input_limit(job.skip_dates.size(), "skip_dates", max_skip_dates);
  for (const auto& date : job.skip_dates) {
    if (is_skip_date(date)) continue;
    return troupe::formatted(
        "has {} in skip_dates, which is not a date; write YYYY-MM-DD, or MM-DD for every year",
        quoted_input(date));
  }
  if (!job.skip_dates.empty() && job.schedule.empty())
    return "has skip_dates but no schedule; add a schedule, or remove the dates";
  return {};
}

std::string problem_of_failure_shape(const job_definition& job) {
  const auto& action = job.on_failure;
  int targets = 0;
  for (const auto* target :
       {&action.webhook, &action.queue, &action.topic, &action.job, &action.receiver}) {
    targets += target->empty() ? 0 : 1;
    if (target->size() > max_failure_target_bytes)
      return over_input_limit(target->size(), "bytes in on_failure", max_failure_target_bytes);
    if (std::ranges::any_of(*target, is_control_byte))
      return "has a control character in on_failure; remove it";
  }
  if (targets > 1)
    return "has several actions in on_failure; keep one of receiver, webhook, queue, topic and job";
  if (!action.job.empty() && !is_name(action.job)) {
    return troupe::formatted(
        "has the invalid job name {} in on_failure; use 1 to 64 of the characters a-z A-Z 0-9 _ -",
        quoted_input(action.job));
  }
  return {};
}

}  // namespace

std::string problem_of_inputs(const job_definition& job) {
  if (job.parameters.size() > most_payload)
    return "it " + over_input_limit(job.parameters.size(), "bytes of parameters", most_payload);
  if (job.job_set.size() > max_job_set_bytes)
    return "it " + over_input_limit(job.job_set.size(), "bytes in job_set", max_job_set_bytes);
  if (std::ranges::any_of(job.job_set, is_control_byte))
    return "it has a control character in job_set; remove it";
  for (const auto& problem : {problem_of_environment(job.env, job.secrets),
                              problem_of_skip_dates(job), problem_of_failure_shape(job)})
    if (!problem.empty()) return "it " + problem;
  for (const auto& task : job.tasks)
    if (const auto problem = problem_of_environment(task.env, task.secrets); !problem.empty())
      return troupe::formatted("the task {} {}", quoted_input(task.name), problem);
  return {};
}

variables env_of(const job_definition& job, const task_definition& task) {
  auto env = task.env;
  env.insert(job.env.begin(), job.env.end());
  return env;
}

std::vector<std::string> secrets_of(const job_definition& job, const task_definition& task) {
  std::set<std::string> names{job.secrets.begin(), job.secrets.end()};
  names.insert(task.secrets.begin(), task.secrets.end());
  return {names.begin(), names.end()};
}

demand demand_with_features(const job_definition& job, const task_definition& task) {
  auto needs = task.needs;
  needs.kind = needed_kind(task.command);
  const auto require = [&](std::string_view feature) {
    needs.labels.push_back(std::string{feature_label_prefix}.append(feature));
  };
  if (!job.env.empty() || !task.env.empty()) require(env_feature);
  if (has_secrets(job, task)) require(secrets_feature);
  if (task.cron_environment) require(processes_feature);
  return needs;
}

}  // namespace scheduler
