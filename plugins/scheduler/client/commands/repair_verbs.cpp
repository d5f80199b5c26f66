/// The commands that make up for runs: `rerun`, `succeed`, `skip`, `backfill`, and
/// `dismiss` and `release` after a restore.
#include <algorithm>
#include <ostream>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/date_range.hpp"
#include "client/commands/json_output.hpp"
#include "client/commands/task_verbs.hpp"
#include "codec/job_codec.hpp"
#include "zones/zone_files.hpp"

namespace troupe::cli {
namespace {

/// Only dates need the zone, so a range of times needs no permission to read the job.
scheduler::time_zone zone_of_range(const task_wish& wish, task_door& door) {
  if (!is_date_word(wish.from) && !is_date_word(wish.until)) return {};
  const auto job = scheduler::decode_job(door.definition(wish.mount, wish.on.job));
  if (!job)
    throw call_refused(formatted(
        "there is no readable job {}; `troupe tasks jobs` lists the jobs that you may read",
        wish.on.job));
  if (job->zone.empty()) return {};
  const auto zone = scheduler::read_zone(job->zone);
  if (!zone) throw usage_error(zone.error().message);
  return *zone;
}

/// Says which fire times need `--force`.
void report_left_out(const tasks::check_backfill_result& reply, workplace& at) {
  if (reply.left_out == 0 && !reply.more) return;
  at.err << "troupe: leaving out "
         << (reply.more ? "some fire times" : count_of(reply.left_out, "fire time")) << " up to "
         << utc_text(epoch_ms(reply.left_out_until) / 1000 * 1000)
         << ": that history was evicted or lost in a restore, so a run could be a repeat; --force "
            "includes that period\n";
}

/// The scheduler creates a backfill's runs after the call, so no reply can say that they wait.
bool backfill_has_to_wait(const task_wish& wish, const tasks::job_facts& summary, task_door& door) {
  if (wish.now || summary.active_runs == 0) return false;
  const auto job = scheduler::decode_job(door.definition(wish.mount, wish.on.job));
  return job && job->overlap.policy != scheduler::overlap_policy::allow;
}

/// `reply` is the result of `rerun` or `control`.
void report_repair(const auto& reply, const task_wish& wish, workplace& at) {
  report_waiting(wish.on.run, reply.waiting, at);
  for (const auto& job : reply.followers)
    at.err << "troupe: the job " << harmless(job) << " has followed this run, and keeps its old "
           << "result; after this repair, use `troupe tasks rerun " << harmless(job) << ' '
           << wish.on.run << " --task TASK`\n";
}

void print_backfill(const tasks::check_backfill_result& reply, const std::string& range,
                    const task_wish& wish, workplace& at) {
  const std::size_t existing = reply.existing.size();
  const std::size_t left_out = wish.force ? 0 : reply.left_out;
  const auto started =
      reply.fire_times - std::min<std::size_t>(reply.fire_times, existing + left_out);
  auto text = formatted("{} has {}{} {}\nstarting {}{}{}", wish.on.job,
                        reply.more ? "more than " : "", count_of(reply.fire_times, "fire time"),
                        range, reply.more ? "at least " : "", count_of(started, "run"),
                        started > 1 ? formatted(", {} at a time\n", wish.at_a_time) : "\n");
  if (existing > 0)
    text += formatted("{}{} already:\n", count_of(existing, "run"),
                      existing == 1 ? " exists" : " exist");
  auto runs = json_value::array();
  bool has_failed = false;
  for (const auto& run : reply.existing) {
    const std::string state{name_of(run.state).empty() ? "unknown" : name_of(run.state)};
    has_failed = has_failed || state == "failed" || state == "cancelled";
    text += formatted("  {}  {}\n", harmless(run.run), state);
    runs.push_back(json_value{{"run", run.run}, {"state", state}});
  }
  if (has_failed)
    text += formatted(
        "a backfill repeats no run; use `troupe tasks rerun {} RUN`, or delete the run first\n",
        wish.on.job);
  const json_value object{{"fire_times", reply.fire_times},
                          {"started", started},
                          {"existing", runs},
                          {"more", reply.more}};
  at.show.record(json_line(object), text);
}

int rerun_failed_runs(const task_wish& wish, task_door& door, workplace& at) {
  const auto& job = wish.on.job;
  const auto reply =
      door.call(tasks::rerun_failed{.job = job, .latest = wish.latest, .mount = wish.mount});
  at.show.number("runs", reply.runs);
  if (reply.evicted > 0) {
    at.err << "troupe: " << count_of(reply.evicted, "failed run")
           << " cannot be repaired, because the scheduler evicted them for lack of room; raise the "
              "job's quota, max_mount_bytes or tree.max_bytes\n";
  }
  if (reply.runs == 0) {
    at.err << "troupe: the job " << job << " has no failed run that can be repaired\n";
    return exit_ok;
  }
  at.err << "troupe: repairing " << count_of(reply.runs, "failed run")
         << ", as fast as the job's max_active allows; "
         << (wish.latest ? "a run whose graph has changed stays failed\n"
                         : "each run keeps the definition that it started with\n");
  return exit_ok;
}

/// An empty `run` stands for all held fire times, and for the held runs that `all_held` selects.
/// Returns the number of cancelled runs.
std::uint32_t dismiss_in_job(const task_wish& wish, const std::string& job, bool all_held,
                             task_door& door, workplace& at) {
  const auto& run = wish.on.run;
  tasks::control request{
      .action = tasks::action::dismiss_held, .job = job, .run = run, .mount = wish.mount};
  request.all_held = all_held;
  const auto reply = door.call(request);
  if (reply.tasks > 0)
    at.err << "troupe: job " << job << ": cancelled " << count_of(reply.tasks, "held run") << '\n';
  tell_terminal(at,
                formatted("job {}: dismissed {}", job, run.empty() ? "all held fire times" : run));
  return reply.tasks;
}

/// Runs that had started, were in line or are booked for later may not have run, so they stay held.
void dismiss_missed_times(const task_wish& wish, const tasks::job_facts& job, task_door& door,
                          workplace& at) {
  const auto dismissed = job.held_without_run + dismiss_in_job(wish, job.job, false, door, at);
  // The job's count includes its held runs.
  if (job.held_fire_times <= dismissed) return;
  at.err << "troupe: the job " << job.job << " keeps "
         << count_of(job.held_fire_times - dismissed, "held run")
         << formatted(", because --all drops only the work whose time the restore has skipped; "
                      "`troupe tasks explain {}` lists them, `troupe tasks dismiss {}` cancels "
                      "them, and `troupe tasks release {}` lets them run\n",
                      job.job, job.job, job.job);
}

std::uint32_t release_in_job(const task_wish& wish, const std::string& job, task_door& door) {
  const tasks::control request{
      .action = tasks::action::release_held, .job = job, .run = wish.on.run, .mount = wish.mount};
  return door.call(request).tasks;
}

/// The job must have held runs, a wait, or both. Returns the number of released runs.
std::uint32_t release_without_wait(const task_wish& wish, task_door& door) {
  const auto job = summary_if_readable(wish, door);
  const bool has_held_runs = job.held_fire_times > job.held_without_run;
  const auto runs = has_held_runs ? release_in_job(wish, wish.on.job, door) : 0U;
  try {
    door.call(tasks::control{
        .action = tasks::action::end_restore_wait, .job = wish.on.job, .mount = wish.mount});
  } catch (const call_refused& refusal) {
    if (!has_held_runs || refusal.kind != client::fault::no_node) throw;
  }
  return runs;
}

}  // namespace

void report_repairable_runs(const tasks::job_facts& job, workplace& at) {
  if (job.repairable_runs == 0) return;
  at.err << "troupe: the job " << job.job << " has " << count_of(job.repairable_runs, "failed run")
         << " that `troupe tasks rerun " << job.job << " --failed` can repair\n";
}

int backfill_runs(const task_wish& wish, task_door& door, workplace& at) {
  const auto zone = zone_of_range(wish, door);
  const auto from = *range_start(wish.from, zone), until = *range_end(wish.until, zone);
  const auto reply =
      door.call(tasks::check_backfill{wish.on.job, time_at(from), time_at(until), wish.mount});
  const bool needs_force = epoch_ms(reply.left_out_until) != 0;
  if (needs_force && !wish.force) report_left_out(reply, at);
  const auto summary = summary_if_readable(wish, door);
  const bool waits = backfill_has_to_wait(wish, summary, door);
  const auto held = summary.backlog ? summary.backlog->held : 0U;
  door.call(tasks::backfill{.job = wish.on.job,
                            .from = time_at(from),
                            .until = time_at(until),
                            .max_active = wish.at_a_time,
                            .mount = wish.mount,
                            .now = wish.now,
                            .force = needs_force && wish.force});
  if (held > 0)
    at.err << "troupe: a restore has held " << count_of(held, "run")
           << " of the backlog; those in this range are released\n";
  if (waits)
    at.err << "troupe: the backfill waits its turn: a run is active, and the job's runs must not "
              "overlap\n";
  const auto end = std::min(until, wall_clock_ms());
  const auto range = formatted("from {} to {}", utc_text(from), utc_text(end - end % 1000));
  print_backfill(reply, range, wish, at);
  return exit_ok;
}

int dismiss_fire_times(const task_wish& wish, task_door& door, workplace& at) {
  if (!wish.on.job.empty()) {
    dismiss_in_job(wish, wish.on.job, wish.on.run.empty(), door, at);
  } else if (wish.all) {
    auto jobs = all_jobs(wish.mount, door);
    std::erase_if(jobs, [](const tasks::job_facts& job) { return job.held_fire_times == 0; });
    for (const auto& job : jobs)
      dismiss_missed_times(wish, job, door, at);
    if (jobs.empty()) tell_terminal(at, "no job has held fire times");
  } else {
    at.err << "troupe: name a JOB, or pass --all\n";
    return exit_usage;
  }
  at.show.done();
  return exit_ok;
}

int release_restored_runs(const task_wish& wish, task_door& door, workplace& at) {
  if (wish.on.job.empty() && !wish.all) throw usage_error("name a JOB, or pass --all");
  std::uint32_t runs = 0;
  if (wish.all) {
    for (const auto& job : all_jobs(wish.mount, door)) {
      // The job's count includes its held runs.
      if (job.held_fire_times > job.held_without_run) runs += release_in_job(wish, job.job, door);
    }
  } else {
    runs =
        wish.no_wait ? release_without_wait(wish, door) : release_in_job(wish, wish.on.job, door);
  }
  at.show.number("runs", runs);
  return exit_ok;
}

int mark_task(tasks::action action, const task_wish& wish, task_door& door, workplace& at) {
  const auto reply = door.call(tasks::control{.action = action,
                                              .job = wish.on.job,
                                              .run = wish.on.run,
                                              .task = wish.on.task,
                                              .mount = wish.mount,
                                              .now = starts_now(wish)});
  at.show.done();
  report_repair(reply, wish, at);
  return exit_ok;
}

int rerun_tasks(const task_wish& wish, task_door& door, workplace& at) {
  if (wish.failed) return rerun_failed_runs(wish, door, at);
  if (wish.on.run.empty()) throw usage_error("name a RUN, or pass --failed for all failed runs");
  const auto reply = door.call(tasks::rerun{.job = wish.on.job,
                                            .run = wish.on.run,
                                            .task = wish.on.task,
                                            .latest = wish.latest,
                                            .mount = wish.mount,
                                            .now = starts_now(wish)});
  const bool waits = wish.wait || wish.max_wait_s >= 0;
  if (!waits) at.show.number("tasks", reply.tasks);
  tell_terminal(at, formatted("repeating {} of the run {}{}", count_of(reply.tasks, "task"),
                              wish.on.run,
                              wish.latest ? formatted(" with revision {}", reply.revision) : ""));
  if (reply.tasks != 0 && reply.revision != reply.newest_revision) {
    const auto run = formatted("{} {}", wish.on.job, wish.on.run);
    at.err << "troupe: the rerun has started with the run's old definition (revision "
           << reply.revision << "); to use revision " << reply.newest_revision
           << ", run `troupe tasks cancel " << run
           << "`, wait until its tasks have stopped, and run "
           << "`troupe tasks rerun " << run
           << (wish.on.task.empty() ? "" : " --task " + wish.on.task) << " --latest`\n";
  }
  report_repair(reply, wish, at);
  return waits ? wait_for_run(wish, door, at) : exit_ok;
}

}  // namespace troupe::cli
