#include "monitoring/job_monitor.hpp"

#include <algorithm>

#include <troupe/base/ensemble_finding.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/removable_metrics.hpp>

#include "core/cron/dates.hpp"

namespace scheduler {
namespace {

constexpr troupe::milliseconds refresh_period{60'000};

/// Returns how much longer a fire time that was dropped at `noticed` is reported.
troupe::milliseconds remaining_finding_time(instant noticed, instant now) {
  constexpr duration missed_finding_ms = 3'600'000;
  // A time in the future comes from a clock that was wrong.
  const auto age = now - noticed;
  const bool is_recent = noticed != 0 && age >= 0 && age < missed_finding_ms;
  return troupe::milliseconds{is_recent ? missed_finding_ms - age : 0};
}

/// Prometheus uses the label `job` for the scrape.
troupe::sdk::metric_labels labels_of_job(const job_health& health) {
  return {{"job_name", health.job},
          {troupe::sdk::readers_label, health.is_open ? health.path : troupe::sdk::admin_readers}};
}

void add_worker_finding(std::vector<std::pair<std::string, std::string>>& facts,
                        const troupe::health::recipe_finding& kind,
                        const std::vector<troubled_worker>& workers) {
  troupe::health::add_finding(facts, kind, workers.size());
  std::vector<troupe::health::named_object> named;
  for (const auto& each : workers) {
    if (!each.is_open) continue;
    named.push_back({each.path, troupe::formatted("{} ({})", each.worker, each.problem),
                     troupe::formatted("The worker {} {}.", each.worker, each.problem)});
  }
  troupe::health::add_objects(facts, kind.name, named, workers.size() - named.size());
}

}  // namespace

job_monitor::job_monitor(std::shared_ptr<troupe::sdk::metrics> metrics, std::size_t max_jobs)
    : metrics_(std::move(metrics)), max_jobs_(max_jobs),
      omitted_(metrics_->gauge("scheduler_jobs_without_metrics",
                               "Jobs that have no series, because of `max_job_metrics`.")) {}

void job_monitor::update(const job_survey& survey, troupe::monotonic_time now) {
  if (jobs_.empty()) next_refresh_ = now + refresh_period;
  for (const auto& health : survey.jobs) {
    auto& entry = jobs_[health.job];
    if (!health.exists) {
      hide(entry);
      jobs_.erase(health.job);
      continue;
    }
    if (entry.health.is_open != health.is_open) hide(entry);  // The labels change.
    if (health.is_quota_full && !entry.health.is_quota_full) {
      troupe::sdk::log::warning(
          "scheduler_quota_full",
          {{"job", health.job},
           {"do", "the job starts no runs and its output is dropped; delete runs, or raise the "
                  "quota that `troupe quota` shows, or else max_mount_bytes or tree.max_bytes"}});
    }
    entry.health = health;
    entry.missed_until = now + remaining_finding_time(health.last_missed, survey.now);
    entry.lost_until = now + remaining_finding_time(health.last_lost, survey.now);
    show(entry);
  }
  // A deleted job may have made room for another.
  const auto wanted = std::min(max_jobs_, jobs_.size());
  for (auto next = jobs_.begin(); next != jobs_.end() && shown_ != wanted; ++next) {
    if (!next->second.has_series) show(next->second);
  }
  omitted_.set(static_cast<std::uint64_t>(jobs_.size() - shown_));
}

void job_monitor::set_waiting(unmatched_jobs unmatched, const std::vector<blocked_head>& heads,
                              troupe::monotonic_time now) {
  constexpr troupe::milliseconds min_standstill{300'000};
  unmatched_ = std::move(unmatched);
  stalled_.clear();
  std::map<std::string, troupe::monotonic_time> times;
  for (const auto& head : heads) {
    const auto at = stall_times_
                        ? stall_times_->try_emplace(head.entry, now + min_standstill).first->second
                        : now;
    times[head.entry] = at;
    if (at <= now && !unmatched_.contains(head.job)) stalled_.emplace(head.job, head.obstacle);
  }
  stall_times_ = std::move(times);
}

void job_monitor::clear() {
  objects_at_limit_ = 0;
  workers_ = {};
  starvation_ = {};
  unmatched_.clear();
  stalled_.clear();
  stall_times_.reset();
  for (auto& named : jobs_)
    hide(named.second);
  jobs_.clear();
  omitted_.set(0.0);
}

std::vector<std::string> job_monitor::take_stale_jobs(troupe::monotonic_time now) {
  std::vector<std::string> stale;
  if (now < next_refresh_) return stale;
  next_refresh_ = now + refresh_period;
  stale.reserve(jobs_.size());
  for (const auto& named : jobs_)
    stale.push_back(named.first);
  return stale;
}

void job_monitor::show(job_entry& entry) {
  const auto& health = entry.health;
  if (!health.exists || (!entry.has_series && shown_ >= max_jobs_)) return;
  if (!std::exchange(entry.has_series, true)) ++shown_;
  const auto labels = labels_of_job(health);
  metrics_->gauge("scheduler_job_failing", "1 if the job's newest finished run has failed.", labels)
      .set(health.failing ? 1.0 : 0.0);
  metrics_
      ->gauge("scheduler_job_last_success_timestamp_seconds",
              "The end of the job's newest successful run, or 0.", labels)
      .set(static_cast<double>(health.last_success) / 1e3);
  metrics_
      ->gauge("scheduler_job_last_missed_timestamp_seconds",
              "When the job last missed a fire time, or 0.", labels)
      .set(static_cast<double>(health.last_missed) / 1e3);
  metrics_
      ->counter("scheduler_job_failed_runs_total",
                "The job's failed runs since this member began to lead.", labels)
      .advance_to(entry.failed_runs);
  show_backlog(entry);
}

void job_monitor::show_backlog(job_entry& entry) {
  const auto& backlog = entry.health.backlog;
  if (backlog.total() == 0) return hide_backlog(entry);
  decltype(entry.backlog_series) current;
  const auto labels = labels_of_job(entry.health);
  const auto set = [&](const char* name, const char* help, const auto& series, double value) {
    metrics_->gauge(name, help, series).set(value);
    std::erase(entry.backlog_series, current.emplace_back(name, series));
  };
  if (backlog.size() > 0) {
    set("scheduler_job_backlog_runs", "The runs in the job's backlog. Absent if there are none.",
        labels, backlog.size());
    set("scheduler_job_backlog_scheduled_runs",
        "The runs in the job's backlog whose start time has not come.", labels, backlog.scheduled);
  }
  set("scheduler_job_backlog_postponed_runs",
      "The job's active runs that RetryLater has postponed.", labels, backlog.postponed);
  if (backlog.in_line > 0) {
    set("scheduler_job_backlog_oldest_timestamp_seconds",
        "Since when the oldest run in the job's backlog has waited for its turn.", labels,
        static_cast<double>(backlog.oldest) / 1e3);
  }
  for (const auto& [tenant, runs] : backlog.tenants) {
    auto of_tenant = labels;
    of_tenant.insert(of_tenant.end() - 1, {"tenant", tenant});
    set("scheduler_job_backlog_tenant_runs",
        "The runs of the five largest tenants in the job's backlog.", of_tenant, runs);
  }
  hide_backlog(entry);  // Only the outdated series are left there.
  entry.backlog_series = std::move(current);
}

void job_monitor::hide_backlog(job_entry& entry) {
  for (const auto& [name, labels] : std::exchange(entry.backlog_series, {}))
    troupe::sdk::remove_series(*metrics_, name, labels);
}

void job_monitor::hide(job_entry& entry) {
  if (!std::exchange(entry.has_series, false)) return;
  --shown_;
  hide_backlog(entry);
  for (const auto* const name :
       {"scheduler_job_failing", "scheduler_job_last_success_timestamp_seconds",
        "scheduler_job_last_missed_timestamp_seconds", "scheduler_job_failed_runs_total"})
    troupe::sdk::remove_series(*metrics_, name, labels_of_job(entry.health));
}

job_monitor::job_notes job_monitor::jobs_with(bool job_health::* trouble) const {
  job_notes found;
  for (const auto& [job, entry] : jobs_)
    if (entry.health.*trouble) found.try_emplace(job);
  return found;
}

void job_monitor::add_job_finding(std::vector<std::pair<std::string, std::string>>& facts,
                                  const troupe::health::recipe_finding& kind, const char* predicate,
                                  const job_notes& jobs, std::size_t others) const {
  troupe::health::add_finding(facts, kind, jobs.size() + others);
  std::vector<troupe::health::named_object> named;
  for (const auto& [job, note] : jobs) {
    const auto known = jobs_.find(job);
    if (known == jobs_.end() || !known->second.health.is_open) continue;
    const auto ending = note.empty() ? "" : troupe::formatted(" ({})", note);
    named.push_back({known->second.health.path, job + ending,
                     troupe::formatted("The job {} {}{}.", job, predicate, ending)});
  }
  troupe::health::add_objects(facts, kind.name, named, jobs.size() + others - named.size());
}

void job_monitor::add_quarantine_finding(std::vector<std::pair<std::string, std::string>>& facts,
                                         std::size_t scopes,
                                         const std::set<std::string>& jobs) const {
  job_notes known;
  for (const auto& job : jobs)
    if (jobs_.contains(job)) known.try_emplace(job);
  add_job_finding(facts,
                  {"scheduler_quarantined", "quarantined jobs, runs or workers",
                   "the event `scheduler_set_aside` in the log gives the reason"},
                  "or one of its runs is quarantined", known, scopes - known.size());
}

void job_monitor::add_run_findings(std::vector<std::pair<std::string, std::string>>& facts,
                                   troupe::monotonic_time now) const {
  job_notes missing, holding;
  for (const auto& [job, entry] : jobs_) {
    if (now < entry.missed_until)
      missing[job] = now < entry.lost_until ? "it may have run before a restore" : "";
    if (!entry.health.held.empty()) holding[job] = entry.health.held;
  }
  add_job_finding(facts,
                  {"scheduler_runs_failed", "failing jobs",
                   "run `troupe tasks runs JOB --state failed`, and rerun or repair them"},
                  "has failed", jobs_with(&job_health::failing));
  add_job_finding(facts,
                  {"scheduler_runs_missed", "jobs that have recently missed a fire time",
                   "run `troupe tasks explain JOB`, and backfill the runs that you need. This "
                   "finding ends an hour after the miss was noticed, also if you backfill"},
                  "has missed a fire time", missing);
  add_job_finding(
      facts,
      {"scheduler_runs_replaced", "jobs whose runs are replaced before they finish",
       "run `troupe tasks runs JOB`. Make the job faster, or change its schedule or `overlap`"},
      "finishes no run before the next one replaces it",
      jobs_with(&job_health::is_always_replaced));
  add_job_finding(facts,
                  {"scheduler_sla_missed", "jobs that have recently missed an SLA",
                   "run `troupe tasks runs JOB`, and `troupe tasks explain JOB RUN`"},
                  "has missed an SLA", jobs_with(&job_health::is_overdue));
  add_job_finding(facts,
                  {"scheduler_failure_not_announced",
                   "jobs with a recent failure that did not reach their on_failure",
                   "the event of this name in the leader's log gives the run and the reason"},
                  "has a failure that did not reach its on_failure",
                  jobs_with(&job_health::is_unannounced));
  add_job_finding(
      facts,
      {"scheduler_runs_held", "jobs with work that may have run before a restore",
       "check whether they ran; `troupe tasks explain JOB` lists them. `troupe tasks dismiss JOB "
       "[RUN]` drops them, `troupe tasks release JOB [RUN]` lets held runs continue, and `troupe "
       "tasks backfill` starts held fire times"},
      "has work that may have run before a restore", holding);
}

void job_monitor::add_backlog_findings(
    std::vector<std::pair<std::string, std::string>>& facts) const {
  job_notes full, restored;
  for (const auto& [job, entry] : jobs_) {
    const auto& backlog = entry.health.backlog;
    if (backlog.restored > 0) {
      restored[job] =
          troupe::formatted("runs at the restore: {}{}", backlog.restored,
                            backlog.has_restored_runs ? "; not all have left the backlog"
                                                      : "; all have left the backlog");
    }
    if (!entry.health.is_backlog_full) continue;
    auto& note = full[job] = troupe::formatted("runs: {}", backlog.total());
    if (backlog.in_line > 0) note += "; oldest since " + local_time_text({}, backlog.oldest);
    if (const auto tenants = largest_tenants_text(backlog); !tenants.empty())
      note += "; " + tenants;
  }
  add_job_finding(facts,
                  {"scheduler_backlog_full", "jobs whose backlog is nearly full",
                   "run `troupe tasks explain JOB`. Add workers, or raise the job's max_active, "
                   "backlog or quota"},
                  "has a nearly full backlog", full);
  add_job_finding(facts,
                  {"scheduler_backlog_restored", "jobs whose restored backlog may have run already",
                   "if such runs still wait, pause the job, and cancel those that must not repeat "
                   "(`troupe tasks runs JOB --backlog`). Check the runs that have started since "
                   "the restore for repeated effects. This finding lasts for an hour, and while "
                   "such runs wait"},
                  "had a backlog at a restore, whose runs may execute twice", restored);
}

void job_monitor::add_stall_findings(
    std::vector<std::pair<std::string, std::string>>& facts) const {
  job_notes blocked;
  for (const auto& job : starvation_.waiting_jobs)
    blocked[job] = "its handlers take the slots";
  for (const auto& job : starvation_.starved_jobs) {
    auto& note = blocked[job];
    note += note.empty() ? "its runs need the slots" : " that its runs need";
  }
  add_job_finding(
      facts,
      {"scheduler_slots_deadlocked",
       "jobs whose handlers wait for runs that need their slots, or whose runs those are",
       "start a worker that takes only the awaited job, or cancel the waiting runs"},
      "is stuck, because all fitting slots have handlers that wait for runs", blocked);
  auto stalled = stalled_;
  std::erase_if(stalled, [&](const auto& job) { return blocked.contains(job.first); });
  add_job_finding(facts,
                  {"scheduler_tasks_stalled", "jobs whose waiting tasks make no progress",
                   "run `troupe tasks waiting` and `troupe tasks workers`. Cancel a run that hangs "
                   "and give its task a timeout, or add workers"},
                  "has waiting tasks that make no progress", stalled);
}

void job_monitor::add_upgrade_findings(
    std::vector<std::pair<std::string, std::string>>& facts) const {
  job_notes changed;
  for (const auto& [job, entry] : jobs_)
    if (!entry.health.upgrade_changes.empty()) changed[job] = entry.health.upgrade_changes;
  add_job_finding(facts,
                  {"scheduler_jobs_changed_by_upgrade", "jobs that the upgrade to 0.9 may change",
                   "check them against \"Right by default\" in the changelog. A job leaves this "
                   "list when you change it, or when a run succeeds at feature level 9"},
                  "may behave differently since the upgrade", changed);
  add_worker_finding(facts,
                     {"scheduler_worker_without_jobs", "workers that name no jobs",
                      "restart each with the jobs that it is written for, or with `*`. From "
                      "feature level 9, such a worker cannot register again"},
                     workers_.without_jobs);
}

void job_monitor::add_findings(std::vector<std::pair<std::string, std::string>>& facts,
                               troupe::monotonic_time now) const {
  troupe::health::add_finding(
      facts,
      {"object_limit_reached", "reached its limit of jobs, workers or run_once names",
       "delete unused jobs, or names below MOUNT/once, or mount another scheduler"},
      objects_at_limit_);
  add_run_findings(facts, now);
  add_backlog_findings(facts);
  add_job_finding(
      facts,
      {"scheduler_quota_full", "jobs at a limit, which can miss runs and drop output",
       "run `troupe quota`. Delete runs, or raise the quota, max_mount_bytes or tree.max_bytes"},
      "is at a limit, and can miss runs and drop output", jobs_with(&job_health::is_quota_full));
  auto cut_short = jobs_with(&job_health::is_retention_cut_short);
  for (auto& [job, note] : cut_short)
    if (const auto count = jobs_.at(job).health.evicted_failures; count > 0)
      note = troupe::health::quantity(count, "failed run") + " can no longer be repaired";
  add_job_finding(facts,
                  {"scheduler_retention_cut_short", "jobs that lose history or logs early",
                   "raise their quota, max_mount_bytes or the tree's max_bytes, or lower their "
                   "history_days"},
                  "loses history or logs early", cut_short);
  add_job_finding(facts,
                  {"scheduler_no_worker", "jobs whose tasks no worker can take",
                   "run `troupe tasks waiting`, and start a worker that fits"},
                  "has tasks that no worker can take", unmatched_);
  add_stall_findings(facts);
  add_worker_finding(facts,
                     {"scheduler_worker_hung", "workers whose handlers hang",
                      "run `troupe tasks workers`. Restart the worker to free its slots, and give "
                      "the handler's blocking calls a timeout"},
                     workers_.hung);
  add_upgrade_findings(facts);
}

}  // namespace scheduler
