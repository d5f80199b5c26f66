#include "decisions/runs/deleting.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "decisions/nodes/timers.hpp"
#include "decisions/runs/following.hpp"
#include "decisions/runs/runs.hpp"
#include "decisions/runs/triggers.hpp"
#include "decisions/tasks/life.hpp"

namespace scheduler {

using troupe::error_code;

namespace {

/// Of a run that goes with its job; what more it has goes with the next decisions.
constexpr std::size_t most_tasks_removed = 1'000;

void remove_node(book& with, const std::string& path) {
  must(with.tree().remove(path, troupe::any_version), "remove", path);
}

/// Takes a task out of indexes, timers and inboxes.
void let_go(book& with, const task_name& name, task_record& task) {
  if (std::exchange(task.behind, false)) rearm(with, name, task);
  if (task.state == task_state::assigned || task.state == task_state::running) {
    move(with, name, task, task_state::cancelling, reason::cancel_requested);
  }
  if (task.state == task_state::cancelling) {
    move(with, name, task, task_state::cancelled, reason::cancel_forced);
  } else if (!is_over(task.state)) {
    move(with, name, task, task_state::cancelled, reason::cancel_requested);
  }
}

/// Removes a run with all its tasks, or `most` of these if it has more. Returns how many nodes that
/// were.
std::size_t remove_run(book& with, const std::string& job, const std::string& run,
                       std::size_t most = std::numeric_limits<std::size_t>::max()) {
  const auto path = with.paths().run(job, run);
  const auto facts = with.tree().node(path);
  run_record whole;
  const bool known = facts && decode(facts->data.view(), whole);
  auto children = with.tree().children(path);
  const bool goes = children.size() <= most;
  if (!goes) children.resize(most);
  for (const auto& child : children) {
    const task_name name{job, run, child};
    const auto of_task = with.tree().node(path + "/" + child);
    // What cannot be read is in indexes that find out by themselves that it is gone.
    task_record probe;
    const bool readable =
        known && of_task && decode(of_task->data.view(), probe) && !child.starts_with('~');
    if (readable) {
      auto& task = *with.task(name);
      let_go(with, name, task);
      keep_fence(with, job, task);
    }
    with.forget_task(name);
    remove_node(with, path + "/" + child);
  }
  with.ended.clear();  // nobody is left to hear of it
  if (!goes) return children.size();
  if (known) arm(with, timer_of(job, run), 0, with.run(job, run)->timer);
  remove_node(with, path);
  with.forget_run(job, run);
  if (auto* trigger = with.trigger(job)) std::erase(trigger->active, run);
  return children.size() + 1;
}

/// Removes leaves below `path`, and `path` itself when nothing is below it. True if there is more.
bool remove_below(book& with, const std::string& path, std::size_t& left) {
  for (const auto& child : with.tree().children(path)) {
    if (left == 0 || remove_below(with, path + "/" + child, left)) return true;
  }
  if (!with.tree().node(path)) return false;
  if (left == 0) return true;
  remove_node(with, path);
  --left;
  return false;
}

/// The run of this name in the history; empty: there is none.
std::string history_of(book& with, const std::string& job, const std::string& run) {
  const auto folder = with.paths().history(job);
  for (const auto& day : with.tree().children(folder))
    if (auto path = folder + "/" + day + "/" + run; with.tree().node(path)) return path;
  return {};
}

}  // namespace

void delete_job(book& with, const std::string& job) {
  auto* record = with.job(job);
  if (record == nullptr) refuse(error_code::no_node, "there is no job " + job);
  if (!record->followers.empty()) {
    refuse(error_code::not_empty, "job \"" + job + "\" is followed by \"" +
                                      record->followers.front() + "\"; define that anew first");
  }
  if (record->deleted) return;
  if (record->revision > 0) unfollow(with, with.definition(job, record->revision).job);
  record->deleted = true;
  arm_trigger(with, job);
}

bool delete_some(book& with, const std::string& job, std::size_t most) {
  std::size_t removed = 0;
  for (const auto& run : with.tree().children(with.paths().runs(job))) {
    const auto facts = with.tree().node(with.paths().run(job, run));
    const auto tasks = facts ? static_cast<std::size_t>(facts->stat.num_children) : 0;
    if (removed > 0 && removed + tasks > most) return true;
    removed += remove_run(with, job, run, most_tasks_removed);
    if (tasks > most_tasks_removed) return true;
  }
  bequeath_fence(with, job);
  auto left = most - std::min(removed, most);
  for (const auto& path : {with.paths().history(job), with.paths().runs(job),
                           with.paths().events(job), with.paths().trigger(job)})
    if (remove_below(with, path, left)) return true;
  with.forget_job(job);
  return remove_below(with, with.paths().job(job), left);
}

void delete_run(book& with, const std::string& job, const std::string& run) {
  if (with.tree().node(with.paths().run(job, run))) {
    remove_run(with, job, run);
    arm_trigger(with, job);
    return;
  }
  const auto path = history_of(with, job, run);
  if (path.empty()) refuse(error_code::no_node, "there is no run " + run + " of job " + job);
  remove_node(with, path);
}

}  // namespace scheduler
