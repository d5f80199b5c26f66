#include "decisions/runs/bulk.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "core/runs/repair_plan.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/runs/deleting.hpp"
#include "decisions/runs/ending.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/promises.hpp"
#include "decisions/tasks/successors.hpp"

namespace scheduler {
namespace {

/// Tasks that one batch reads. `is_batch_full` limits the tasks that it changes.
constexpr std::size_t max_tasks_visited = 2'000;
/// The cost of cancelling a run without its tasks, in the unit of `work_kind::run_task`.
constexpr std::size_t cancellation_overhead = 8;

/// Returns the group of a shard or item, or null for another task.
task_record* group_record(book& with, const task_name& name) {
  const auto tilde = name.task.find('~');
  if (tilde == name.task.npos) return nullptr;
  return with.task({name.job, name.run, name.task.substr(0, tilde)});
}

/// Removes the task's outcome from the counters of its run and of the tasks that wait for it.
void uncount_outcome(book& with, const task_name& name, const task_record& task, run_record& run) {
  --run.over;
  if (task.state == task_state::dead) --run.failed;
  if (task.state == task_state::cancelled) --run.cancelled;
  if (auto* group = group_record(with, name)) {
    if (group->expanded) group->upstream.take_back(task.state);
    return;
  }
  const auto& known = with.definition(name.job, run.revision);
  for (const auto next : known.downstream.at(task.definition)) {
    auto* successor = with.task({name.job, name.run, known.job.tasks[next].name});
    if (successor != nullptr && counts_upstream(*successor))
      successor->upstream.take_back(task.state);
  }
}

/// For a task that has stopped counting (`counts_upstream`). Does nothing to a shard or an item.
void count_upstream_anew(book& with, const task_name& name, task_record& task) {
  if (group_record(with, name) != nullptr) return;
  const auto& upstream = with.definition(name, task).upstream;
  task.upstream = {static_cast<std::uint32_t>(upstream.size()), 0, 0, 0};
  for (const auto& before : upstream) {
    const auto* other = with.task({name.job, name.run, before});
    if (other != nullptr && is_over(other->state)) task.upstream.add(other->state);
  }
}

/// One batch of a cancellation or rerun. The cursor follows the job's definition, because listing
/// the children of a large run would take half of a decision's budget.
class bulk_batch {
public:
  bulk_batch(book& with, const std::string& job, const std::string& run, run_record& record)
      : with_(with), job_(job), run_name_(run), run_(record), bulk_(*with.bulk(job, run)),
        known_(with.definition(job, record.revision)) {
    TROUPE_CHECK(bulk_.phase != bulk_phase::remove,
                 "a deletion must not run as a batch with a cursor");
    if (!bulk_.plan.empty() && bulk_.plan.size() != known_.job.tasks.size())
      refuse_unreadable(with.paths().bulk(job, run));
  }

  /// Returns true if more remains.
  bool run() {
    bool done = advance();
    if (done && bulk_.phase == bulk_phase::reset) {
      bulk_ = {bulk_phase::release};
      done = advance();
    }
    settle(with_);
    if (!done) return true;
    run_.withdrawn = bulk_.phase == bulk_phase::cancel;
    with_.drop_bulk(job_, run_name_);
    end_run_if_over(with_, job_, run_name_);
    return false;
  }

private:
  /// Moves the cursor until the batch is full. Returns true if it has passed the last task.
  bool advance() {
    // A plan resets a source before it deletes the source's items. If a cancellation interrupts
    // it, the next rerun therefore deletes the remaining ones.
    const auto& order = known_.graph.upstream_first;
    const auto& tasks = known_.job.tasks;
    for (; bulk_.definition < tasks.size(); ++bulk_.definition, bulk_.position = 0) {
      const auto index = bulk_.plan.empty() ? bulk_.definition : order[bulk_.definition];
      const auto step = bulk_.plan.empty() ? repair_step::unsuccessful : bulk_.plan[index];
      if (step == repair_step::keep) continue;
      const task_name group{job_, run_name_, tasks[index].name};
      auto* record = with_.task(group);
      if (record == nullptr) continue;  // A leader of release 0.1.0 has begun to archive the run.
      for (; bulk_.position <= record->items; ++bulk_.position) {
        if (deletes_items(step) && bulk_.position > 0) {
          if (!delete_items(group, *record)) return false;
          break;
        }
        if (!may_visit()) return false;
        const auto name = name_at_cursor(group, record->items);
        if (auto* task = with_.task(name)) visit(name, *task, step);
      }
    }
    return true;
  }

  bool may_visit() { return visited_++ < max_tasks_visited && !is_batch_full(with_); }

  /// Deletes from the last item, so that the group always has all items below `items`. The next
  /// items begin with the group's fence. Returns false if the batch is full.
  bool delete_items(const task_name& name, task_record& group) {
    for (; group.items > 0; --group.items, --run_.tasks) {
      if (!may_visit()) return false;
      const auto item = item_name(name, group.items - 1);
      const auto path = with_.paths().task(item);
      auto* task = with_.task(item);
      if (task == nullptr) refuse_unreadable(path);
      TROUPE_CHECK(!is_held(task->state) && task->place.empty(), "a started item is deleted");
      with_.budget.spend(work_kind::batch_task);
      if (is_over(task->state)) uncount_outcome(with_, item, *task, run_);
      arm(with_, timer_of(item), 0, task->timer);
      group.fence = std::max(group.fence, task->fence);
      with_.remove_run_part(item);
    }
    return true;
  }

  /// A finished group skips its blocked items. A cancellation therefore visits the group after its
  /// items, and a rerun visits the group before them.
  [[nodiscard]] task_name name_at_cursor(const task_name& group, std::uint32_t items) const {
    if (bulk_.phase == bulk_phase::cancel)
      return bulk_.position == items ? group : item_name(group, bulk_.position);
    return bulk_.position == 0 ? group : item_name(group, bulk_.position - 1);
  }

  void visit(const task_name& name, task_record& task, repair_step step) {
    if (bulk_.phase == bulk_phase::cancel) {
      cancel_unfinished(with_, name, task, bulk_.why);
    } else if (bulk_.phase == bulk_phase::reset) {
      repair(name, task, step);
    } else if (task.state == task_state::blocked) {
      count_in_batch(with_, task);
      reconsider(with_, name, task);
    }
  }

  void repair(const task_name& name, task_record& task, repair_step step) {
    if (step == repair_step::succeed_items || step == repair_step::skip_items) {
      if (task.state != task_state::dead && task.state != task_state::cancelled) return;
      reset_task(with_, name, task);
      return end_by_request(with_, name, task,
                            step == repair_step::skip_items ? task_state::skipped
                                                            : task_state::succeeded);
    }
    if (step != repair_step::drop_items) {
      if (!is_repeated(step, task, group_record(with_, name))) return;
      reset_task(with_, name, task);
    }
    if (!task.expanded || step == repair_step::unsuccessful) return;
    task.expanded = task.stale = false;
    count_upstream_anew(with_, name, task);
  }

  book& with_;
  const std::string job_, run_name_;
  run_record& run_;
  bulk_record& bulk_;
  const known_job& known_;
  std::size_t visited_ = 0;  ///< Tasks that this batch has read.
};

}  // namespace

void cancel_run(book& with, const std::string& job, const std::string& run, reason why) {
  const auto* record = with.run(job, run);
  if (record == nullptr || record->state != run_state::active || record->withdrawn) return;
  if (is_being_deleted(with, job, run)) return;
  if (!is_stopping(with, job, run)) with.set_bulk(job, run, {bulk_phase::cancel, why});
  with.budget.spend(work_kind::run_task, cancellation_overhead + record->tasks);
  continue_bulk(with, job, run);
}

void reset_task(book& with, const task_name& name, task_record& task) {
  count_in_batch(with, task);
  task.stale = is_held(task.state);
  if (task.stale) return;
  forget_attempts(task);
  if (is_over(task.state)) {
    admit_repair(with, name.job, name.run, false);  // A leader of 0.1.0 may have ended the run.
    uncount_outcome(with, name, task, *with.run(name.job, name.run));
  }
  if (task.state == task_state::succeeded && !task.expanded) count_upstream_anew(with, name, task);
  if (task.state == task_state::paused) {
    task.before = task_state::blocked;
    rearm(with, name, task);
  } else if (task.state != task_state::blocked) {
    move(with, name, task, task_state::blocked, reason::rerun);
  }
}

void end_by_request(book& with, const task_name& name, task_record& task, task_state to) {
  move(with, name, task, to,
       to == task_state::succeeded ? reason::marked_success : reason::skip_requested);
}

bool continue_bulk(book& with, const std::string& job, const std::string& run) {
  const auto* bulk = with.bulk(job, run);
  if (bulk == nullptr) return false;
  if (bulk->phase == bulk_phase::remove) return continue_deleting_run(with, job, run);
  if (is_being_deleted(with, job, run)) return false;  // The record goes with the job.
  auto* record = with.run(job, run);
  TROUPE_CHECK(record != nullptr, "a bulk record exists without its run");
  return bulk_batch{with, job, run, *record}.run();
}

void refuse_during_bulk(book& with, const std::string& job, const std::string& run) {
  const auto* bulk = with.bulk(job, run);
  if (bulk == nullptr) return;
  const auto* verb = bulk->phase == bulk_phase::cancel   ? "cancelled"
                     : bulk->phase == bulk_phase::remove ? "deleted"
                                                         : "prepared for a rerun";
  const auto* advice = bulk->phase == bulk_phase::remove ? " and cannot be changed; start a new run"
                                                         : " in batches; try again shortly";
  refuse(troupe::error_code::not_empty,
         troupe::formatted("run {} of job \"{}\" is being {}{}", run, job, verb, advice));
}

void admit_repair(book& with, const std::string& job, const std::string& run, bool now) {
  auto& record = *with.run(job, run);
  if (record.state == run_state::active) return;
  const auto line = line_of_job(with, job);
  record.waiting =
      admit(line.rules, line.load, {run_source::repair, now}).verdict == admission::wait;
  record.overlaps = false;
  record.repaired = with.elapsed();
  record.announced = record.state == run_state::failed;
  with.order_of(job).erase(run_list::failed, with.order_entry_of(job, run));
  record.state = run_state::active;
  record.ended = record.retained_end = 0;
  add_active_run(with, job, run);
  arm_promise(with, job, run, record);
}

}  // namespace scheduler
