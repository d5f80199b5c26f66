#include "monitoring/numbers.hpp"

namespace scheduler {

namespace {

std::vector<double> seconds() { return {0.01, 0.1, 0.5, 1, 5, 30, 60, 300, 1800, 3600}; }

troupe::sdk::counter tasks(troupe::sdk::component_context& context, const char* became) {
  return context.metrics->counter("scheduler_tasks_total", "Outcomes of tasks, by kind.",
                                  {{"became", became}});
}

troupe::sdk::counter runs(troupe::sdk::component_context& context, const char* ended) {
  return context.metrics->counter("scheduler_runs_total", "Finished runs, by their outcome.",
                                  {{"ended", ended}});
}

troupe::sdk::gauge workers(troupe::sdk::component_context& context, const char* use) {
  return context.metrics->gauge("scheduler_workers",
                                "Non-draining workers, by use.",
                                {{"use", use}});
}

}  // namespace

numbers::numbers(troupe::sdk::component_context& context)
    : given_out(context.metrics->counter("scheduler_tasks_given_out_total",
                                         "Tasks assigned to workers.")),
      reports(context.metrics->counter("scheduler_reports_total", "Task reports from workers.")),
      set_aside(
          context.metrics->gauge("scheduler_set_aside",
                                 "Quarantined jobs, runs, workers, pools and queues of tasks.")),
      oldest(context.metrics->gauge("scheduler_queue_age_seconds",
                                    "The age of the oldest READY task.")),
      succeeded_(tasks(context, "succeeded")), retried_(tasks(context, "retried")),
      dead_(tasks(context, "dead")), lost_(tasks(context, "lost")), moved_(tasks(context, "moved")),
      preempted_(tasks(context, "preempted")),
      overdue_(context.metrics->counter("scheduler_tasks_overdue_total",
                                        "Tasks that missed their SLA.")),
      dropped_(context.metrics->counter(
          "scheduler_dropped_total",
          "Fire times, events and follow-up runs dropped by an overlap rule, limit or error.")),
      missed_(context.metrics->counter(
          "scheduler_missed_total",
          "Occasions on which fire times were noticed too late and skipped.")),
      missed_fire_times_(context.metrics->counter(
          "scheduler_missed_fire_times_total",
          "Missed fire times that started no run; at most 4,000 per gap of a cron schedule.")),
      dropped_log_bytes_(
          context.metrics->counter("scheduler_log_dropped_bytes_total",
                                   "Bytes of task output not stored for lack of space.")),
      unannounced_(context.metrics->counter("scheduler_unannounced_total",
                                            "Failed runs that did not reach their `on_failure`.")),
      runs_succeeded_(runs(context, "succeeded")), runs_failed_(runs(context, "failed")),
      runs_cancelled_(runs(context, "cancelled")),
      runs_overdue_(
          context.metrics->counter("scheduler_runs_overdue_total", "Runs that missed their SLA.")),
      lateness_(context.metrics->histogram("scheduler_run_lateness_seconds",
                                           "Time from a run's fire time to its start.", seconds())),
      waited_(context.metrics->histogram("scheduler_task_wait_seconds",
                                         "Time that a READY task waits for a worker.", seconds())),
      classes_(
          context.metrics->gauge(
              "scheduler_waiting_kinds",
              "Groups of similar waiting tasks, not counting paused jobs.")),
      stuck_(context.metrics->gauge("scheduler_unschedulable_kinds",
                                    "Groups of similar waiting tasks that cannot start now, not "
                                    "counting paused jobs.")),
      slots_(context.metrics->gauge("scheduler_slots",
                                    "Task slots of non-draining workers.")),
      free_slots_(context.metrics->gauge("scheduler_free_slots",
                                         "Unused slots of non-draining workers.")),
      idle_(workers(context, "idle")), busy_(workers(context, "busy")),
      full_(workers(context, "full")) {}

void numbers::count(const tally& seen) const {
  succeeded_.add(seen.succeeded);
  retried_.add(seen.retried);
  dead_.add(seen.dead);
  lost_.add(seen.lost);
  moved_.add(seen.moved);
  preempted_.add(seen.preempted);
  overdue_.add(seen.overdue);
  dropped_.add(seen.dropped);
  missed_.add(seen.missed);
  missed_fire_times_.add(seen.missed_fire_times);
  dropped_log_bytes_.add(seen.dropped_log_bytes);
  unannounced_.add(seen.unannounced);
  runs_succeeded_.add(seen.runs_succeeded);
  runs_failed_.add(seen.runs_failed);
  runs_cancelled_.add(seen.runs_cancelled);
  runs_overdue_.add(seen.runs_overdue);
  for (const auto one : seen.lateness)
    lateness_.observe(static_cast<double>(one) / 1e3);
  for (const auto one : seen.waited)
    waited_.observe(static_cast<double>(one) / 1e3);
}

void numbers::show(const batch_reply& found) const {
  classes_.set(static_cast<std::uint64_t>(found.classes));
  stuck_.set(static_cast<std::uint64_t>(found.stuck));
  slots_.set(static_cast<std::uint64_t>(found.slots));
  free_slots_.set(static_cast<std::uint64_t>(found.free_slots));
  idle_.set(static_cast<std::uint64_t>(found.idle));
  busy_.set(static_cast<std::uint64_t>(found.workers - found.idle - found.full));
  full_.set(static_cast<std::uint64_t>(found.full));
}

}  // namespace scheduler
