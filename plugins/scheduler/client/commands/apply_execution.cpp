#include "client/commands/apply_execution.hpp"

#include <algorithm>
#include <ostream>
#include <set>
#include <span>
#include <vector>

#include <troupe/base/text.hpp>

#include "client/commands/crontab_import.hpp"
#include "codec/job_codec.hpp"

namespace troupe::cli {
namespace {

using stored_jobs = std::map<std::string, scheduler::job_definition>;

/// Counts the first changes that only define jobs, and of which none refers to another one.
std::size_t independent_definitions(std::span<const job_change> changes) {
  std::set<std::string> names, referenced;
  for (const auto& change : changes.first(std::min(changes.size(), task_door::max_in_flight))) {
    if (change.source == nullptr || !change.paused_like.empty()) break;
    referenced.insert_range(referenced_jobs(change.source->job));
    if (std::ranges::any_of(names, [&](const auto& name) { return referenced.contains(name); }))
      break;
    names.insert(change.job);
  }
  return names.size();
}

/// The job has no schedule until it is paused, so that it cannot fire in between.
void create_paused_job(scheduler::job_definition job, const std::string& mount, task_door& door) {
  const auto complete = job_bytes(job);
  remove_schedule(job);
  door.define(mount, job_bytes(job));
  door.call(tasks::control{.action = tasks::action::pause_job, .job = job.name, .mount = mount});
  door.define(mount, complete);
}

/// Makes a change that is no plain definition.
void make_single_change(const job_change& change, const stored_jobs& stored,
                        const std::string& mount, task_door& door) {
  if (!change.paused_like.empty())
    create_paused_job(change.source->job, mount, door);
  else if (change.action == job_change::kind::unschedule)
    unschedule_job(stored.at(change.job), mount, door);
  else
    door.call(
        tasks::control{.action = tasks::action::delete_job, .job = change.job, .mount = mount});
}

void make_changes(const apply_plan& plan, const stored_jobs& stored, const std::string& mount,
                  task_door& door, workplace& at) {
  std::size_t done = 0;
  std::string current_job;
  try {
    while (done < plan.changes.size()) {
      const auto rest = std::span{plan.changes}.subspan(done);
      current_job = rest.front().job;
      std::vector<encoded_call> calls;
      for (const auto& change : rest.first(independent_definitions(rest)))
        calls.push_back(task_door::define_call(mount, job_bytes(change.source->job)));
      if (calls.empty()) {
        make_single_change(rest.front(), stored, mount, door);
        ++done;
        continue;
      }
      const auto outcomes = door.send_all(calls);
      const auto is_ok = [](const call_result<blob>& outcome) { return outcome.ok(); };
      done += static_cast<std::size_t>(std::ranges::count_if(outcomes, is_ok));
      const auto failed = std::ranges::find_if_not(outcomes, is_ok);
      if (failed == outcomes.end()) continue;
      current_job = rest[static_cast<std::size_t>(failed - outcomes.begin())].job;
      task_door::throw_error(failed->error(), mount);
    }
  } catch (const std::runtime_error&) {
    at.err << "troupe: stopped at the job " << current_job << ", after " << done << " of "
           << plan.changes.size() << " changes; run the command again to make the rest\n";
    throw;
  }
}

/// A definition renews the login with which `on_failure` acts, and makes no new revision.
void renew_failure_logins(const apply_plan& plan, const stored_jobs& stored,
                          const std::string& mount, task_door& door, workplace& at) {
  std::vector<const sourced_job*> sources;
  std::vector<encoded_call> calls;
  for (const auto* const source : plan.unchanged) {
    if (source->job.on_failure == scheduler::failure_action{}) continue;
    sources.push_back(source);
    calls.push_back(task_door::define_call(mount, job_bytes(stored.at(source->job.name))));
  }
  const auto outcomes = door.send_all(calls);
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    try {
      if (!outcomes[i]) task_door::throw_error(outcomes[i].error(), mount);
      tell_terminal(
          at, formatted("the `on_failure` of {} now acts with your login", sources[i]->job.name));
    } catch (const call_refused& refusal) {
      at.err << harmless(formatted("{}: warning: `on_failure` keeps its earlier login: {}",
                                   sources[i]->place(), refusal.what()))
             << '\n';
    }
  }
}

}  // namespace

std::string job_bytes(const scheduler::job_definition& job) {
  return std::string{scheduler::encode(job).view()};
}

void execute_plan(const apply_plan& plan, const stored_jobs& stored, const task_wish& wish,
                  task_door& door, workplace& at) {
  make_changes(plan, stored, wish.mount, door, at);
  renew_failure_logins(plan, stored, wish.mount, door, at);
}

}  // namespace troupe::cli
