#include "decisions/surveys.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "core/runs/upgrade_changes.hpp"
#include "core/znodes/text.hpp"
#include "decisions/archive/backlog_room.hpp"
#include "decisions/archive/eviction.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/sources/triggers.hpp"
#include "decisions/tasks/promises.hpp"

namespace scheduler {
namespace {

bool is_recent_incident(const book& with, instant at) {
  constexpr duration finding_ms = 3'600'000;
  return at != 0 && with.elapsed() - at < finding_ms;
}

/// Reads only the first runs, because one decision surveys many jobs.
bool has_overdue_run(book& with, const std::string& job) {
  constexpr std::uint32_t max_runs = 3;
  auto names = active_runs(with, job, max_runs);
  if (names.size() > max_runs) names.resize(max_runs);
  return std::ranges::any_of(names, [&](const std::string& name) {
    const auto* const run = readable_run(with, job, name);
    return run != nullptr && run->overdue;
  });
}

bool has_open_acl(book& with, const std::string& path) {
  return with.tree().allows_object({}, path, troupe::permission_read, {});
}

std::string hang_problem_of(book& with, const std::string& worker, std::string_view text) try {
  const auto record = read_worker(text);
  if (!record) return {};
  const auto* const holding = with.holding(worker);
  return hang_problem(*record, holding != nullptr && holding->stalled_at != 0);
} catch (const troupe::decision_refused&) {
  return {};  // The worker's quarantine is a finding of its own.
}

void survey_backlog(book& with, const std::string& job, job_health& health) {
  const auto& backlog = health.backlog = status_of_backlog(with, job);
  const auto& rules = newest_definition(with, job).overlap;
  const auto& trigger = trigger_of(with, job);
  const auto is_near = [](std::size_t runs, std::size_t limit) { return runs * 10 >= limit * 9; };
  const auto unfinished = backlog.in_line + trigger.placed_count();
  health.is_backlog_full = is_near(backlog.total(), with.common().counts.backlog) ||
                           (rules.backlog > 0 && backlog.in_line > 0 &&
                            is_near(unfinished, rules.most_active + rules.backlog));
  // The backlog could not grow by a ninth.
  const auto reserve = backlog_reserve(with, job);
  const auto bytes = reserve + ((reserve + static_cast<std::size_t>(trigger.backlog.bytes)) / 9);
  if (bytes > 0 && !with.tree().has_room(health.path, bytes)) health.is_backlog_full = true;
}

job_health health_of_job(book& with, const std::string& job) {
  const auto* const record = with.job(job);
  const auto* const trigger = with.trigger(job);
  if (record == nullptr || record->deleted || trigger == nullptr) return {job};
  job_health health{job, true, trigger->failing, trigger->last_success};
  health.path = with.paths().job(job);
  health.is_open = has_open_acl(with, with.paths().folder("jobs")) &&
                   has_open_acl(with, with.paths().job(job)) &&
                   has_open_acl(with, with.paths().definition(job, record->revision));
  health.is_quota_full =
      with.tree().is_quota_full(with.paths().job(job)) || waits_for_room(with, job);
  health.is_retention_cut_short = is_retention_cut_short(with, job);
  if (health.is_retention_cut_short) health.evicted_failures = evicted_failures(with, job);
  health.held = held_range(*trigger);
  if (const auto held = count_held_runs(with, job); held > 0) {
    health.held += troupe::formatted("{}{} {}, which `troupe tasks release {}` releases",
                                     health.held.empty() ? "" : ", and ", held,
                                     held == 1 ? "run" : "runs", job);
  }
  if (trigger->backlog.sequence != 0) survey_backlog(with, job, health);
  if (!record->is_upgraded) {
    if (const auto* const known = readable_definition(with, job, record->revision))
      health.upgrade_changes = upgrade_changes(known->job);
  }
  const auto& incidents = trigger->incidents;
  health.is_overdue =
      is_recent_incident(with, incidents.overdue_at) ||
      (incidents.overdue_at != 0 && has_overdue_run(with, job)) ||
      (health.backlog.in_line > 0 && is_overdue_in_line(with, job, health.backlog.oldest));
  health.is_unannounced = is_recent_incident(with, incidents.unannounced_at);
  health.is_always_replaced = incidents.replaced_runs >= 3 && !record->paused;
  if (const auto* const dropped = with.dropped(job)) {
    for (const auto& range : dropped->ranges) {
      if (range.repeated || range.dismissed) continue;
      health.last_missed = range.noticed;
      if (range.restored) health.last_lost = range.noticed;
    }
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

worker_survey survey_workers(book& with, const std::string& after_worker) {
  constexpr std::size_t page_workers = 500;
  const auto parent = with.paths().folder("workers");
  const auto names = with.tree().children_after(parent, after_worker, page_workers);
  worker_survey found{.next = names.size() == page_workers ? names.back() : ""};
  for (const auto& name : names) {
    const auto path = with.paths().worker(name);
    const auto registration = with.tree().node(path);
    if (!registration || !is_name(name)) continue;
    const auto troubled = [&](std::string problem) {
      return troubled_worker{name, path, std::move(problem),
                             has_open_acl(with, parent) && has_open_acl(with, path)};
    };
    const auto text = registration->data.view();
    if (auto problem = hang_problem_of(with, name, text); !problem.empty())
      found.hung.push_back(troubled(std::move(problem)));
    if (lacks_jobs(text)) found.without_jobs.push_back(troubled("takes the tasks of all jobs"));
  }
  return found;
}

}  // namespace scheduler
