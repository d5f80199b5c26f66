#include "client/commands/crontab_import.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include "codec/job_codec.hpp"

namespace troupe::cli {
namespace {

/// A name that would be too long loses its start, and so keeps its hash.
std::string prefixed_job_name(const std::string& prefix, const std::string& name) {
  constexpr std::size_t max_name_bytes = 64;
  const auto room = max_name_bytes - std::min(prefix.size(), max_name_bytes);
  return prefix + name.substr(name.size() - std::min(name.size(), room));
}

/// Whether the server would store a minimal job of this name.
bool accepts_trial_job(const std::string& name, const std::string& mount, task_door& door) {
  scheduler::job_definition job;
  job.name = name;
  job.tasks.emplace_back().name = "main";
  try {
    door.check(mount, std::string{scheduler::encode(job).view()}, {});
    return true;
  } catch (const call_refused&) {
    return false;  // The check of the real jobs reports the refusal, if it concerns them.
  }
}

std::string implied_job_prefix(std::span<const sourced_job> lines, const std::string& mount,
                               task_door& door, workplace& at) {
  const auto& first = lines.front().job;
  for (const auto& stored : all_jobs(mount, door)) {
    if (stored.job_set != first.job_set) continue;
    for (const auto& line : lines)
      if (stored.job.ends_with(line.job.name))
        return stored.job.substr(0, stored.job.size() - line.job.name.size());
  }
  if (accepts_trial_job(first.name, mount, door)) return {};
  for (const auto& login : at.with.identities()) {
    if (login.scheme != "user") continue;
    // A refusal for another reason than the name, such as a pending deletion, must rename nothing.
    if (!accepts_trial_job("crontab-trial", mount, door) &&
        accepts_trial_job(prefixed_job_name(login.id + "-", first.name), mount, door))
      return login.id + "-";
  }
  return {};
}

/// Returns the job's active runs, and for each whether a worker has one of its tasks.
std::map<std::string, bool> active_runs_of_job(const std::string& job, const std::string& mount,
                                               task_door& door) {
  const auto has_worker = [](const tasks::task_facts& task) {
    return task.state == "assigned" || task.state == "running" || task.state == "lost";
  };
  std::map<std::string, bool> runs;
  tasks::list_runs request{.job = job, .state = tasks::state::active, .mount = mount};
  do {
    const auto page = door.call(request);
    for (const auto& summary : page.runs) {
      const auto run = door.call(tasks::describe_run{job, summary.run, mount});
      runs[summary.run] = std::ranges::any_of(run.tasks, has_worker);
    }
    request.after = page.next;
  } while (!request.after.empty());
  return runs;
}

}  // namespace

void name_imported_jobs(std::span<sourced_job> lines, const task_wish& wish, task_door& door,
                        workplace& at) {
  auto prefix = wish.prefix;
  if (prefix.empty())
    prefix = implied_job_prefix(lines, wish.mount, door, at);
  else if (!prefix.ends_with('-') && !prefix.ends_with('_'))
    prefix += '-';
  for (auto& line : lines)
    line.job.name = prefixed_job_name(prefix, line.job.name);
}

bool is_job_executing(const std::string& job, const std::string& mount, task_door& door) {
  return std::ranges::any_of(active_runs_of_job(job, mount, door),
                             [](const auto& run) { return run.second; });
}

void remove_schedule(scheduler::job_definition& job) {
  const scheduler::job_definition defaults{};
  job.schedule.clear();
  job.skip_dates.clear();
  job.misfire = defaults.misfire;
  job.spread = defaults.spread;
  job.repeat_dst = defaults.repeat_dst;
}

void unschedule_job(scheduler::job_definition job, const std::string& mount, task_door& door) {
  remove_schedule(job);
  door.define(mount, std::string{scheduler::encode(job).view()});
  for (const auto& [run, has_worker] : active_runs_of_job(job.name, mount, door))
    if (!has_worker)
      door.call(tasks::control{
          .action = tasks::action::cancel_run, .job = job.name, .run = run, .mount = mount});
}

}  // namespace troupe::cli
