#include "decisions/workers/restoring.hpp"

#include <algorithm>
#include <utility>

#include "core/znodes/text.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/sources/jobs.hpp"
#include "decisions/tasks/life.hpp"

namespace scheduler {
namespace {

constexpr std::size_t max_held_fire_times = 1'000;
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

/// Extends the range of this restore, so that a long backfill leaves one range and one log line.
void note_beyond_held(book& with, const std::string& job, instant due) {
  if (auto* dropped = with.dropped(job); dropped != nullptr && !dropped->ranges.empty()) {
    auto& newest = dropped->ranges.back();
    if (newest.restored && !newest.dismissed && newest.noticed >= lost_interval_end(with) &&
        newest.last < due) {
      newest.last = due;
      return;
    }
  }
  dropped_range range{due, due, 0, drop_reason::missed, ""};
  range.restored = true;
  note_dropped(with, job, std::move(range));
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

std::uint64_t fence_floor(book& with) {
  return troupe::zxid::of(troupe::zxid{with.mount_trigger().fence}.epoch(), 1).value;
}

instant lost_interval_end(book& with) {
  const auto& shared = with.mount_trigger();
  // A later step backwards shows that the restore's clock was ahead.
  return shared.lost_until + std::min<duration>(with.clock_offset() - shared.gaps.clock_offset, 0);
}

bool hold_if_lost(book& with, const std::string& job, instant due) {
  if (due > lost_interval_end(with)) return false;
  auto& held = trigger_of(with, job).held;
  if (!std::ranges::binary_search(held, due)) held.insert(std::ranges::upper_bound(held, due), due);
  if (held.size() > max_held_fire_times) {
    note_beyond_held(with, job, held.front());
    held.erase(held.begin());
  }
  return true;
}

void dismiss_held(book& with, const std::string& job, const std::string& run) {
  auto& held = trigger_of(with, job).held;
  const auto first = run.empty() ? held.begin() : std::ranges::find(held, due_of(run).value_or(0));
  if (first == held.end()) {
    refuse(troupe::error_code::no_node, "job \"" + job + "\" has no held fire time" +
                                            (run.empty() ? "" : " " + run) +
                                            "; `troupe tasks explain " + job + "` shows its state");
  }
  const auto end = run.empty() ? held.end() : first + 1;
  dropped_range dismissed{*first, *(end - 1), with.now(), drop_reason::missed, ""};
  dismissed.restored = dismissed.dismissed = true;
  auto* dropped = with.dropped(job);
  remember(dropped != nullptr ? *dropped : with.add_dropped(job), std::move(dismissed));
  held.erase(first, end);
}

instant lost_and_dropped_until(book& with, const std::string& job, instant due) {
  const auto* dropped = with.dropped(job);
  if (dropped == nullptr) return 0;
  instant until = 0;
  for (const auto& range : dropped->ranges)
    if (range.restored && range.first <= due) until = std::max(until, range.last);
  const auto& held = trigger_of(with, job).held;
  if (const auto next = std::ranges::lower_bound(held, due); next != held.end())
    until = std::min(until, *next - 1);
  return until >= due ? until : 0;
}

std::string held_range(const trigger_record& trigger) {
  const auto& held = trigger.held;
  if (held.empty()) return {};
  return run_of(held.front()) + (held.size() == 1 ? "" : " to " + run_of(held.back()));
}

}  // namespace scheduler
