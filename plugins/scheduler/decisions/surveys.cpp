#include "decisions/surveys.hpp"

#include "decisions/nodes/ready_index.hpp"
#include "decisions/runs/eviction.hpp"
#include "decisions/runs/triggers.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {
namespace {

constexpr std::size_t census_workers = 256, census_classes = 1'000;

job_health health_of_job(book& with, const std::string& job) {
  const auto* const record = with.job(job);
  const auto* const trigger = with.trigger(job);
  if (record == nullptr || record->deleted || trigger == nullptr) return {job};
  job_health health{job, true, trigger->failing, trigger->last_success};
  const auto has_open_acl = [&](const std::string& path) {
    return with.tree().allows_object({}, path, troupe::permission_read, {});
  };
  health.is_open = with.tree().policy().mode() == troupe::access_mode::off &&
                   has_open_acl(with.paths().folder("jobs")) &&
                   has_open_acl(with.paths().job(job)) &&
                   has_open_acl(with.paths().definition(job, record->revision));
  health.is_quota_full =
      with.tree().is_quota_full(with.paths().job(job)) || waits_for_room(with, job);
  health.is_retention_cut_short = is_retention_cut_short(with, job);
  if (const auto* const dropped = with.dropped(job)) {
    for (const auto& range : dropped->ranges)
      if (!range.repeated) health.last_missed = range.noticed;
  }
  return health;
}

/// Returns whether this page was the last.
bool count_workers(book& with, batch_reply& totals) {
  const auto names = with.tree().children_after(with.paths().folder("workers"), totals.last_worker,
                                                census_workers);
  if (names.empty()) return true;
  const auto page = workers_after(with, totals.last_worker, names.size());
  totals.last_worker = names.back();
  totals.workers += page.workers.size();
  totals.slots += page.slots;
  totals.free_slots += page.free_slots;
  totals.full += page.full;
  totals.idle += page.idle;
  return names.size() < census_workers;
}

/// Returns whether this page was the last.
bool count_classes(book& with, batch_reply& totals) {
  const auto folder = with.paths().folder("ready");
  const auto names = with.tree().children_after(folder, totals.last_class, census_classes);
  for (const auto& name : names) {
    totals.last_class = name;
    const auto path = folder + "/" + name;
    if (with.aside().has(path)) continue;
    const auto kind = look_into(with, path).what;
    if (with.aside().has_job(with.paths(), kind.job)) continue;
    const auto* const job = with.job(kind.job);
    if (job == nullptr || job->paused) continue;
    ++totals.classes;
    if (!kind.obstacle.empty()) ++totals.stuck;
  }
  return names.size() < census_classes;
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

census continue_census(book& with, census so_far) {
  if (so_far.has_all_workers)
    so_far.is_complete = count_classes(with, so_far.totals);
  else
    so_far.has_all_workers = count_workers(with, so_far.totals);
  return so_far;
}

}  // namespace scheduler
