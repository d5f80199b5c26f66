#include "commands/ineffective_keys.hpp"

#include <chrono>

#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>

namespace troupe::cli {
namespace {

std::string key_duration_text(scheduler::duration ms) {
  return config::format_duration(std::chrono::milliseconds{ms});
}

void add_task_key_warnings(const scheduler::task_definition& task,
                           std::vector<std::string>& warnings) {
  const scheduler::task_definition defaults{};
  const auto subject = formatted("the task {} has ", task.name);
  const auto& retry = task.retry;
  if (retry.backoff > retry.longest_backoff && retry.backoff != defaults.retry.backoff) {
    warnings.push_back(
        formatted("{}a backoff of {}, but its retries wait at most {}; raise max_backoff", subject,
                  key_duration_text(retry.backoff), key_duration_text(retry.longest_backoff)));
  }
  const auto total = task.limits.schedule_to_close;
  if (total > 0 && task.limits.start_to_close > total) {
    warnings.push_back(formatted("{}a timeout of {}, but it ends after {}; raise total_timeout",
                                 subject, key_duration_text(task.limits.start_to_close),
                                 key_duration_text(total)));
  }
  if (task.each_of.empty() && task.most_items != defaults.most_items) {
    warnings.push_back(subject + "max_items, which has no effect without for_each; set it on the "
                                 "task that fans out");
  }
}

}  // namespace

std::vector<std::string> ineffective_key_warnings(const scheduler::job_definition& job) {
  const scheduler::job_definition defaults{};
  std::vector<std::string> warnings;
  const auto needs = [&](bool is_ineffective, const std::string& key, const char* condition) {
    if (is_ineffective)
      warnings.push_back(formatted("{} has no effect without {}", key, condition));
  };
  if (job.schedule.empty()) {
    needs(job.spread != defaults.spread, "jitter", "a schedule");
    needs(job.repeat_dst, "repeat_dst", "a schedule");
    needs(job.misfire.policy != defaults.misfire.policy, "misfire", "a schedule");
  }
  needs(job.misfire.most_missed != defaults.misfire.most_missed &&
            job.misfire.policy != scheduler::misfire_policy::fire_all,
        "max_missed", "`misfire: fire_all`");
  const bool can_queue =
      job.overlap.policy == scheduler::overlap_policy::queue ||
      (job.overlap.policy == scheduler::overlap_policy::allow && job.overlap.backlog > 0);
  needs(job.overlap.most_queued != defaults.overlap.most_queued && !can_queue, "max_queued",
        "`overlap: queue`");
  needs(job.follow_rule != defaults.follow_rule && job.follows.empty(), "follow_rule", "`follows`");
  for (const auto& task : job.tasks)
    add_task_key_warnings(task, warnings);
  return warnings;
}

}  // namespace troupe::cli
