#include "core/runs/new_schedule.hpp"

#include <algorithm>

#include "core/cron/schedule_rules.hpp"

namespace scheduler {

bool implies_repeat_dst(const job_definition& job) {
  return !job.zone.empty() && is_wildcard_schedule(job.schedule);
}

std::string problem_of_new_schedule(const job_definition& job) {
  if (std::ranges::any_of(job.tasks, &task_definition::cron_environment)) return {};
  const auto reason = why_schedule_misleads(job.schedule);
  return reason.empty() ? reason : "schedule: " + reason;
}

}  // namespace scheduler
