#include "decisions/runs/bulk.hpp"

#include <troupe/base/check.hpp>

#include "decisions/runs/deleting.hpp"
#include "decisions/runs/runs.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/settle.hpp"

namespace scheduler {
namespace {

/// Tasks that one batch reads. `is_batch_full` limits the tasks that it changes.
constexpr std::size_t max_tasks_visited = 2'000;
/// The cost of cancelling a run without its tasks, in the unit of `book::begun_tasks`.
constexpr std::size_t cancellation_overhead = 8;

/// Returns the group of a shard or item, or null for another task.
task_record* group_record(book& with, const task_name& name) {
  const auto tilde = name.task.find('~');
  if (tilde == name.task.npos) return nullptr;
  return with.task({name.job, name.run, name.task.substr(0, tilde)});
}

/// The items of a group that an operator marked as succeeded before they started stay skipped.
bool needs_rerun(const task_record& task, const task_record* group) {
  if (!is_over(task.state) || task.state == task_state::succeeded) return false;
  return group == nullptr || group->state != task_state::succeeded || group->expanded;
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
    if (successor != nullptr && !successor->expanded) successor->upstream.take_back(task.state);
  }
}

/// One batch of a cancellation or rerun. The cursor follows the job's definition, because listing
/// the children of a large run would take half of a decision's budget.
class bulk_batch {
public:
  bulk_batch(book& with, const std::string& job, const std::string& run, run_record& record)
      : with_(with), job_(job), run_name_(run), run_(record), bulk_(*with.bulk(job, run)),
        tasks_(with.definition(job, record.revision).job.tasks) {
    TROUPE_CHECK(bulk_.phase != bulk_phase::remove,
                 "a deletion must not run as a batch with a cursor");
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
    for (; bulk_.definition < tasks_.size(); ++bulk_.definition, bulk_.position = 0) {
      const task_name group{job_, run_name_, tasks_[bulk_.definition].name};
      const auto* record = with_.task(group);
      if (record == nullptr) continue;  // A leader of release 0.1.0 has begun to archive the run.
      for (; bulk_.position <= record->items; ++bulk_.position) {
        if (visited_++ >= max_tasks_visited || is_batch_full(with_)) return false;
        const auto name = name_at_cursor(group, record->items);
        if (auto* task = with_.task(name)) visit(name, *task);
      }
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

  void visit(const task_name& name, task_record& task) {
    if (bulk_.phase == bulk_phase::cancel) {
      cancel_unfinished(with_, name, task, bulk_.why);
    } else if (bulk_.phase == bulk_phase::reset) {
      if (needs_rerun(task, group_record(with_, name))) reset(name, task);
    } else if (task.state == task_state::blocked) {
      count_in_batch(with_, task);
      reconsider(with_, name, task);
    }
  }

  void reset(const task_name& name, task_record& task) {
    count_in_batch(with_, task);
    reactivate_run(with_, job_, run_name_, run_);
    uncount_outcome(with_, name, task, run_);
    task.forgiven = task.attempt;
    task.losses = 0;
    task.first_ready = 0;
    move(with_, name, task, task_state::blocked, reason::rerun);
  }

  book& with_;
  const std::string job_, run_name_;
  run_record& run_;
  bulk_record& bulk_;
  const std::vector<task_definition>& tasks_;
  std::size_t visited_ = 0;  ///< Tasks that this batch has read.
};

/// Reads a task without keeping it in the transaction context, which would encode it again.
task_record read_for_rerun(book& with, const task_name& name) {
  const auto path = with.paths().task(name);
  const auto node = with.tree().node(path);
  if (!node) {
    refuse(troupe::error_code::no_node,
           "run " + name.run +
               " is moving to the history, and some of its tasks are deleted; start a new run");
  }
  task_record task;
  if (!decode(node->data.view(), task)) refuse_unreadable(path);
  return task;
}

std::size_t count_tasks_to_rerun(book& with, const std::string& job, const std::string& run) {
  with.commit();
  std::size_t count = 0;
  for (const auto& definition : with.definition(job, with.run(job, run)->revision).job.tasks) {
    const task_name name{job, run, definition.name};
    const auto group = read_for_rerun(with, name);
    count += needs_rerun(group, nullptr) ? 1 : 0;
    for (std::uint32_t i = 0; i < group.items; ++i)
      count += needs_rerun(read_for_rerun(with, item_name(name, i)), &group) ? 1 : 0;
  }
  return count;
}

}  // namespace

void cancel_run(book& with, const std::string& job, const std::string& run, reason why) {
  const auto* record = with.run(job, run);
  if (record == nullptr || record->state != run_state::active || record->withdrawn) return;
  if (is_being_deleted(with, job, run)) return;
  if (!is_stopping(with, job, run)) with.set_bulk(job, run, {bulk_phase::cancel, why});
  with.begun_tasks += cancellation_overhead + record->tasks;
  continue_bulk(with, job, run);
}

std::size_t rerun(book& with, const std::string& job, const std::string& run) {
  auto* record = with.run(job, run);
  if (record == nullptr) {
    refuse(troupe::error_code::no_node,
           "there is no run " + run +
               ", or it has moved to the history; `troupe tasks runs` lists the runs");
  }
  refuse_during_bulk(with, job, run);
  if (is_being_deleted(with, job, run))
    refuse(troupe::error_code::no_node,
           "job \"" + job +
               "\" is being deleted; when it is gone, define it again and start a new run");
  const auto count = count_tasks_to_rerun(with, job, run);
  if (count == 0) return 0;
  record->withdrawn = false;
  reactivate_run(with, job, run, *record);
  with.set_bulk(job, run, {bulk_phase::reset});
  continue_bulk(with, job, run);
  return count;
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
         "run " + run + " of job \"" + job + "\" is being " + verb + advice);
}

bool is_frozen(book& with, const std::string& job, const std::string& run) {
  const auto* bulk = with.bulk(job, run);
  return bulk != nullptr && bulk->phase != bulk_phase::release;
}

bool is_stopping(book& with, const std::string& job, const std::string& run) {
  const auto* bulk = with.bulk(job, run);
  return bulk != nullptr &&
         (bulk->phase == bulk_phase::cancel || bulk->phase == bulk_phase::remove);
}

}  // namespace scheduler
