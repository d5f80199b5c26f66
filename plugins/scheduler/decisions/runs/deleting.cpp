#include "decisions/runs/deleting.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "decisions/archive/archive.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/log_store.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/runs/announcing.hpp"
#include "decisions/runs/start_times.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/stopping.hpp"

namespace scheduler {

using troupe::error_code;

namespace {

/// Tasks of a run that one decision removes. A task in an index or an inbox counts twice.
constexpr std::size_t most_tasks_removed = 1'000;

void remove_node(book& with, const std::string& path) {
  must(with.tree().remove(path, troupe::any_version), "remove", path);
}

/// Deletes at most `allowance` segments of the logs of JOB or JOB.RUN. Returns true if more remain.
bool remove_logs(book& with, const std::string& owner, std::size_t& allowance) {
  return log_store{with}.erase(owner, allowance);
}

/// Takes a task out of indexes, timers and inboxes.
void let_go(book& with, const task_name& name, task_record& task) {
  if (std::exchange(task.behind, false)) rearm(with, name, task);
  stop_deleted_task(with, name, task);
}

/// Removes a child of a run. Returns the cost, in the unit of `most_tasks_removed`.
std::size_t remove_child(book& with, const task_name& name, bool run_is_readable) {
  const auto stored = stored_task(with.tree(), with.paths(), name);
  std::size_t cost = 1;
  // What cannot be read is in indexes that find out by themselves that it is gone.
  task_record probe;
  if (stored && !name.task.starts_with('~') && decode(stored->view(), probe)) {
    auto& task = *with.task(name);
    if (!is_over(task.state) && task.state != task_state::blocked) cost = 2;
    if (run_is_readable) {
      let_go(with, name, task);
    } else if (is_held(task.state)) {
      ++task.fence;
    }
    keep_fence(with, name.job, task);
  }
  with.remove_run_part(name);
  return cost;
}

/// Removes a run, or one batch of its tasks. Adds the cost to `spent`, and returns true if more
/// remains.
bool remove_run(book& with, const std::string& job, const std::string& run, std::size_t& spent) {
  const auto path = with.paths().run(job, run);
  const auto facts = with.tree().node(path);
  run_record whole;
  const bool known = facts && decode(facts->data.view(), whole);
  const bool is_readable = known && readable_definition(with, job, whole.revision) != nullptr;
  const auto limit = spent + most_tasks_removed;
  auto children = with.run_parts(job, run);
  std::erase(children, bulk_znode);
  auto child = children.begin();
  for (; child != children.end() && spent < limit; ++child)
    spent += remove_child(with, {job, run, *child}, is_readable);
  std::erase_if(with.events.ended_tasks,
                [&](const task_name& name) { return name.job == job && name.run == run; });
  if (child != children.end()) return true;
  const auto allowance = limit - std::min(limit, spent);
  auto left = allowance;
  const bool has_more_logs = remove_logs(with, job + "." + run, left);
  spent += allowance - left;
  if (has_more_logs) return true;
  if (known) {
    arm(with, timer_of(job, run), 0, with.run(job, run)->timer);
    end_postponement(with, job, run, *with.run(job, run));
  }
  with.drop_bulk(job, run);
  if (auto* trigger = with.trigger(job)) {
    remove_active_run(with, job, run);
    remove_hold_mark(with, job, run);
    if (trigger->newest_finished == run) trigger->failing = false;
  }
  with.order_of(job).remove_run(run);
  with.forget_run(job, run);
  ++spent;
  return false;
}

/// Returns false if the run is not in the backlog.
bool delete_from_backlog(book& with, const std::string& job, const std::string& run) {
  if (!find_in_backlog(with, job, run)) return false;
  if (with.job(job)->deleted) return true;  // The index may be gone, and the run follows it.
  admit_due_runs(with, job);
  remove_from_backlog(with, job, find_in_backlog(with, job, run).value());
  with.seen.ended_runs.push_back({job, run});
  return true;
}

/// Removes leaves below `path`, and `path` itself when nothing is below it. True if there is more.
bool remove_below(book& with, const std::string& path, std::size_t& left) {
  for (const auto& child : with.tree().children_after(path, {}, left + 1)) {
    if (left == 0 || remove_below(with, path + "/" + child, left)) return true;
  }
  if (!with.tree().node(path)) return false;
  if (left == 0) return true;
  remove_node(with, path);
  --left;
  return false;
}

}  // namespace

bool delete_some(book& with, const std::string& job, std::size_t most) {
  std::size_t removed = 0;
  constexpr std::size_t page_runs = 32;
  for (;;) {
    const auto runs = with.tree().children_after(with.paths().runs(job), {}, page_runs);
    if (runs.empty()) break;
    for (const auto& run : runs) {
      const auto facts = with.tree().node(with.paths().run(job, run));
      const auto tasks = facts ? static_cast<std::size_t>(facts->stat.num_children) : 0;
      if (removed > 0 && removed + std::max<std::size_t>(tasks, 1) > most) return true;
      if (remove_run(with, job, run, removed)) return true;
    }
  }
  bequeath_fence(with, job);
  forget_failure_action(with, job);
  auto left = most - std::min(removed, most);
  if (delete_backlog(with, job, left) || remove_logs(with, job, left)) return true;
  with.forget_lists(job);
  for (const auto& path : {with.paths().history(job), with.paths().runs(job),
                           with.paths().events(job), with.paths().trigger(job)})
    if (remove_below(with, path, left)) return true;
  with.forget_job(job);
  with.common().definitions->forget_below(with.paths().job(job));
  return remove_below(with, with.paths().job(job), left);
}

void delete_run(book& with, const std::string& job, const std::string& run) {
  if (with.tree().node(with.paths().run(job, run))) {
    with.drop_bulk(job, run);
    if (continue_deleting_run(with, job, run)) with.set_bulk(job, run, {bulk_phase::remove});
    return;
  }
  if (delete_from_backlog(with, job, run)) return;
  const auto archived = find_archived(with, job, run);
  if (!archived) {
    refuse(error_code::no_node,
           troupe::formatted("there is no run {} of job {}; `troupe tasks runs` lists the runs",
                             run, job));
  }
  remove_archived(with, job, *archived);
  if (auto* trigger = with.trigger(job); trigger != nullptr && trigger->newest_finished == run)
    trigger->failing = false;
  // Compaction deletes any further segments.
  auto allowance = most_tasks_removed;
  remove_logs(with, job + "." + run, allowance);
}

bool continue_deleting_run(book& with, const std::string& job, const std::string& run) {
  std::size_t spent = 0;
  if (remove_run(with, job, run, spent)) return true;
  with.events.freed_jobs.push_back(job);
  return false;
}

}  // namespace scheduler
