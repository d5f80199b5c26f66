#include "decisions/workers/restoring.hpp"

#include <algorithm>
#include <utility>

#include "core/znodes/text.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/tasks/life.hpp"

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
  return revoke_assignments(with, position);
}

}  // namespace scheduler
