#include "decisions/workers/restoring.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "core/znodes/text.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/runs/backlog_holding.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/workers/watching.hpp"

namespace scheduler {
namespace {

/// The record of a task can be large.
constexpr std::size_t max_revoked_per_step = 32;

/// A worker's multi has committed its own writes with this report, so the outcome must count.
bool has_unread_outcome(book& with, const std::string& assignment) {
  const auto found = with.tree().node(assignment + "/report");
  if (!found) return false;
  const auto report = read_report(found->data.view());
  return report && report->state != report_text::what::running;
}

/// The lost interval may have had later attempts, so this one must not continue under its fence.
/// Its worker has the grace period to stop. A cancelled attempt is stopping already.
void revoke_assignment(book& with, const std::string& worker, const task_name& name) {
  const auto path = with.paths().assignment(worker, name);
  auto* task = with.task(name);
  if (task == nullptr || !is_held(task->state) || task->state == task_state::cancelling ||
      task->attempts.back().worker != worker || has_unread_outcome(with, path))
    return;
  with.definition(name, *task);  // Refuses before any change if the run is corrupt.
  const auto& job = with.definition(name.job, with.run(name.job, name.run)->revision).job;
  task->fence = std::max(task->fence, fence_floor(with));
  task->until = with.elapsed() + job.grace;
  if (task->state == task_state::lost)
    rearm(with, name, *task);
  else
    move(with, name, *task, task_state::lost, reason::worker_gone);
  with.tree().remove(path + "/report", troupe::any_version);
  with.tree().remove(path, troupe::any_version);
}

/// Handles one page of an inbox. A position is WORKER/ASSIGNMENT, or WORKER/ before the first page.
std::string revoke_assignments(book& with, const std::string& position) {
  const auto slash = position.find('/');
  const auto worker = position.substr(0, slash);
  if (slash != std::string::npos) {
    const auto entries = with.tree().children_after(
        with.paths().inbox(worker), position.substr(slash + 1), max_revoked_per_step);
    for (const auto& entry : entries) {
      try {
        if (const auto name = task_of(entry)) revoke_assignment(with, worker, *name);
      } catch (const troupe::decision_refused&) {
        continue;  // The leader's loop quarantines a corrupt run, and reports it.
      }
    }
    if (entries.size() == max_revoked_per_step) return worker + "/" + entries.back();
  }
  const auto next = with.tree().children_after(with.paths().folder("inbox"), worker, 1);
  return next.empty() ? std::string{} : next.front() + "/";
}

constexpr char job_phase_mark = '/';

/// A position in the first phase: `job_phase_mark`, and these fields on lines of their own.
struct restore_cursor {
  std::string last_job = {};     ///< The last job that is done.
  std::string run = {};          ///< The cursor of the next job's last marked run.
  std::string last_task = {};    ///< The last child of that run that is done.
  std::size_t steps_left = 256;  ///< The runs and tasks that this transaction may still handle.

  static restore_cursor parse(std::string_view position) {
    auto lines = troupe::split(position.substr(std::min<std::size_t>(position.size(), 1)), "\n");
    lines.resize(3);
    return {std::string{lines[0]}, std::string{lines[1]}, std::string{lines[2]}};
  }
  [[nodiscard]] std::string position() const {
    return job_phase_mark + troupe::formatted("{}\n{}\n{}", last_job, run, last_task);
  }
};

void withhold_task(book& with, const task_name& name) try {
  auto* const task = with.task(name);
  if (task == nullptr || task->place.empty()) return;
  with.budget.add_bytes(task->item.size() + task->attempts.size() * most_words);
  remove_ready(with, *task);
  rearm(with, name, *task);
} catch (const troupe::decision_refused&) {
  return;  // The leader's loop quarantines a corrupt run, and reports it.
}

/// Takes the tasks of the cursor's run out of the ready index. Returns false if more remain.
bool withhold_tasks(book& with, const std::string& job, restore_cursor& cursor) {
  const auto run = run_at_cursor(cursor.run);
  for (auto& task : with.task_names(job, run, cursor.last_task, cursor.steps_left + 1)) {
    if (cursor.steps_left == 0 || !with.budget.may_write()) return false;
    --cursor.steps_left;
    withhold_task(with, {job, run, task});
    cursor.last_task = std::move(task);
  }
  return true;
}

/// Any active run may have gone on in the lost interval. Returns false if more remain.
bool hold_started_runs(book& with, const std::string& job, restore_cursor& cursor) {
  begin_hold(with, job);
  while (cursor.run.empty() || withhold_tasks(with, job, cursor)) {
    const auto next = active_runs_after(with, job, cursor.run, 1);
    if (next.empty()) return true;
    if (cursor.steps_left == 0) break;
    --cursor.steps_left;
    cursor.run = next.front();
    cursor.last_task.clear();
    add_hold_mark(with, job, run_at_cursor(cursor.run));
  }
  return false;
}

/// Holds all runs of the backlog: a user may have started or cancelled even one whose time is still
/// ahead. The recipe has served no call since the restore. Returns false if the hook must continue.
bool hold_backlog(book& with, const std::string& job, const troupe::restore_info& restore) {
  auto& backlog = trigger_of(with, job).backlog;
  backlog.decided = {};  // It would apply to runs that the operator has not seen.
  // A leader of release 0.8.0 would ignore the cut-off, so below level 9 the hook moves all runs.
  const bool may_leave_rest = with.tree().has_level(troupe::feature_level::v0_9);
  if (may_leave_rest || !backlog.is_being_held())
    begin_backlog_hold(with, job, with.tree().clock_offset(restore.source_zxid).count());
  continue_backlog_hold(with, job);
  return may_leave_rest || !backlog.is_being_held();
}

/// A worker stops a run of the lost interval when it reconnects. No report can confirm that stop.
void wait_for_lost_runs(book& with, const std::string& job) {
  const auto& definition = newest_definition(with, job);
  if (definition.overlap.policy == overlap_policy::allow) return;
  auto& trigger = trigger_of(with, job);
  trigger.stopping_until = std::max(trigger.stopping_until,
                                    with.elapsed() + worker_return_time + definition.cancel_grace);
}

/// Returns false if the job needs another step.
bool restore_job(book& with, const std::string& job, const troupe::restore_info& restore,
                 restore_cursor& cursor) try {
  const auto* record = with.job(job);
  if (record == nullptr || record->deleted || record->revision == 0) return true;
  auto& trigger = trigger_of(with, job);
  if (!restore.run_missed) {
    if (!hold_started_runs(with, job, cursor) || !hold_backlog(with, job, restore)) return false;
    wait_for_lost_runs(with, job);
  }
  if (trigger.backlog.sequence != 0) {  // No run is left for `scheduler_backlog_restored`.
    trigger.backlog.restore_epoch = restore.epoch;
    trigger.backlog.restored = 0;
    trigger.backlog.restored_at = 0;
  }
  // The timer's decision knows the time zones, and arms it again for the end of the wait.
  if (trigger.stopping_until > with.elapsed() || trigger.backlog.due_lanes > 0 ||
      trigger.backlog.is_being_held())
    arm(with, timer_of(job), with.elapsed(), trigger.timer);
  return true;
} catch (const troupe::decision_refused&) {
  return true;  // The leader's loop quarantines a corrupt job, and reports it.
}

/// Handles one page of jobs. The definition of each can be large.
std::string restore_jobs(book& with, const troupe::restore_info& restore, restore_cursor cursor) {
  constexpr std::size_t page_jobs = 16;
  const auto jobs =
      with.tree().children_after(with.paths().folder("jobs"), cursor.last_job, page_jobs);
  for (const auto& job : jobs) {
    if (!restore_job(with, job, restore, cursor)) return cursor.position();
    cursor = {.last_job = job, .steps_left = cursor.steps_left};
  }
  return jobs.size() < page_jobs ? std::string{} : cursor.position();
}

}  // namespace

std::string handle_restore(book& with, const troupe::restore_info& restore,
                           const std::string& position) {
  if (position.empty()) {
    make_folders(with);
    auto shared = with.mount_trigger();
    shared.fence = std::max(shared.fence, restore.token_floor());
    if (!restore.run_missed) {
      shared.lost_until = restore.time.ms;
      shared.gaps.clock_offset = with.clock_offset();
    }
    with.set_mount_trigger(std::move(shared));
  }
  if (!position.empty() && !position.starts_with(job_phase_mark))
    return revoke_assignments(with, position);
  // The jobs come first, because a revoked assignment can let a run leave its backlog.
  auto next = restore_jobs(with, restore, restore_cursor::parse(position));
  return next.empty() ? revoke_assignments(with, {}) : next;
}

}  // namespace scheduler
