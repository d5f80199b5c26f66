#include "decisions/workers/starved_runs.hpp"

#include <map>
#include <utility>

#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {
namespace {

/// The waits of one worker's handlers.
struct worker_waits {
  std::set<std::string> tasks, jobs;
  std::set<std::pair<std::string, std::string>> runs;
};

bool may_speak_for(book& with, const troupe::identities& caller, const std::string& job,
                   const std::string& worker) try {
  demand_right(with.tree(), with.paths(), caller, right::to_look, {"jobs", job});
  demand_right(with.tree(), with.paths(), caller, right::of_own_worker, {"workers", worker});
  return true;
} catch (const troupe::decision_refused&) {
  return false;
}

/// Returns the workers all of whose tasks wait for runs.
std::map<std::string, worker_waits> waiting_workers(book& with,
                                                    const std::vector<handler_wait>& waits) {
  std::map<std::string, worker_waits> found;
  for (const auto& wait : waits) {
    const auto name = task_of(wait.task);
    if (!name || wait.run.run.empty() || with.aside().has_run(with.paths(), name->job, name->run))
      continue;
    const auto* const task = with.task(*name);
    if (task == nullptr || task->state != task_state::running || task->attempts.empty()) continue;
    if (!may_speak_for(with, wait.caller, name->job, task->attempts.back().worker)) continue;
    auto& worker = found[task->attempts.back().worker];
    worker.tasks.insert(wait.task);
    worker.jobs.insert(name->job);
    worker.runs.emplace(wait.run.job, wait.run.run);
  }
  std::erase_if(found, [&](const auto& worker) {
    const auto* const holding = with.holding(worker.first);
    return holding == nullptr || holding->tasks > worker.second.tasks.size();
  });
  return found;
}

/// Returns the demand of a task that the run could start now, or null.
const demand* next_demand(book& with, const std::string& job, const std::string& name) {
  constexpr std::size_t max_tasks = 20;
  if (with.aside().has_run(with.paths(), job, name)) return nullptr;
  const auto* const record = with.job(job);
  if (record == nullptr || record->deleted || record->paused) return nullptr;
  if (const auto* const run = with.run(job, name)) {
    for (const auto& child : with.task_names(job, name, {}, max_tasks)) {
      const auto* const task = with.task({job, name, child});
      if (task == nullptr || task->expanded) continue;
      if (task->state == task_state::ready || (task->deferred && task->until <= with.elapsed()))
        return &with.definition(job, run->revision).demands.at(task->definition);
    }
    return nullptr;
  }
  const auto waiting = find_in_backlog(with, job, name);
  if (!waiting || waiting->state != backlog_state::in_line) return nullptr;
  const auto& known = with.definition(job, record->revision);
  for (std::size_t index = 0; index < known.job.tasks.size(); ++index)
    if (known.job.tasks[index].upstream.empty()) return &known.demands.at(index);
  return nullptr;
}

/// Returns the jobs whose handlers take all room for the task. Empty if any other worker fits.
std::set<std::string> jobs_in_the_way(const open_task& task,
                                      const std::vector<open_worker>& workers,
                                      const std::map<std::string, worker_waits>& waiting) {
  std::set<std::string> jobs;
  for (const auto& worker : workers) {
    const auto now = obstacle_to(task, worker);
    if (now == obstacle::none) return {};
    if (is_mismatch(now) || obstacle_to(task, as_if_idle(worker)) != obstacle::none) continue;
    const auto waits = waiting.find(worker.id);
    if (waits == waiting.end()) return {};
    jobs.insert(waits->second.jobs.begin(), waits->second.jobs.end());
  }
  return jobs;
}

}  // namespace

starvation find_starved_runs(book& with, const std::vector<handler_wait>& waits) {
  constexpr std::size_t max_workers = 1'000, max_runs = 100;
  const auto waiting = waiting_workers(with, waits);
  if (waiting.empty() || all_are_paused(with)) return {};
  const auto parent = with.tree().node(with.paths().folder("workers"));
  if (!parent || std::cmp_greater(parent->stat.num_children, max_workers)) return {};
  const auto workers = workers_after(with, {}, max_workers).workers;
  std::set<std::pair<std::string, std::string>> runs;
  for (const auto& worker : waiting)
    runs.insert(worker.second.runs.begin(), worker.second.runs.end());

  starvation found;
  std::size_t examined = 0;
  std::set<const demand*> known_demands;  // The runs of one revision share them.
  for (const auto& [job, run] : runs) {
    if (found.starved_jobs.contains(job)) continue;
    if (++examined > max_runs) break;
    const auto* const needs = next_demand(with, job, run);
    if (needs == nullptr || !known_demands.insert(needs).second) continue;
    auto jobs = jobs_in_the_way({.needs = needs, .job = job}, workers, waiting);
    if (!jobs.empty()) found.starved_jobs.insert(job);
    found.waiting_jobs.merge(jobs);
  }
  return found;
}

}  // namespace scheduler
