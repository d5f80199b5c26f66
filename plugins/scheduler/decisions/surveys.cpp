#include "decisions/surveys.hpp"

#include "decisions/archive/eviction.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/sources/triggers.hpp"

namespace scheduler {
namespace {

job_health health_of_job(book& with, const std::string& job) {
  const auto* const record = with.job(job);
  const auto* const trigger = with.trigger(job);
  if (record == nullptr || record->deleted || trigger == nullptr) return {job};
  job_health health{job, true, trigger->failing, trigger->last_success};
  const auto has_open_acl = [&](const std::string& path) {
    return with.tree().allows_object({}, path, troupe::permission_read, {});
  };
  health.path = with.paths().job(job);
  health.is_open = has_open_acl(with.paths().folder("jobs")) &&
                   has_open_acl(with.paths().job(job)) &&
                   has_open_acl(with.paths().definition(job, record->revision));
  health.is_quota_full =
      with.tree().is_quota_full(with.paths().job(job)) || waits_for_room(with, job);
  health.is_retention_cut_short = is_retention_cut_short(with, job);
  health.held = held_range(*trigger);
  if (const auto* const dropped = with.dropped(job)) {
    for (const auto& range : dropped->ranges)
      if (!range.repeated && !range.dismissed) health.last_missed = range.noticed;
  }
  return health;
}

}  // namespace

job_survey survey_jobs(book& with, std::span<const std::string> jobs) {
  job_survey found{{}, with.now()};
  for (const auto& job : jobs) {
    try {
      found.jobs.push_back(health_of_job(with, job));
    } catch (const troupe::decision_refused&) {
      found.jobs.push_back({job});  // The job's quarantine is a finding of its own.
    }
  }
  return found;
}

}  // namespace scheduler
