/// What a decision of the scheduler works with.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/base/decision.hpp>

#include "core/runs/run_limits.hpp"
#include "core/znodes/layout.hpp"
#include "core/znodes/records.hpp"
#include "decisions/nodes/change_set.hpp"
#include "decisions/nodes/definition_cache.hpp"
#include "decisions/nodes/job_lists.hpp"
#include "decisions/nodes/list_buffer.hpp"
#include "decisions/nodes/packed_index.hpp"
#include "decisions/nodes/recent_ends.hpp"
#include "decisions/nodes/retention_hints.hpp"
#include "decisions/nodes/run_order.hpp"
#include "decisions/nodes/run_store.hpp"
#include "decisions/nodes/table.hpp"
#include "decisions/nodes/work_budget.hpp"
#include "decisions/nodes/worker_logins.hpp"
#include "decisions/nodes/worker_parser.hpp"

namespace scheduler {

/// The zones that schedules name, read beforehand: a decision touches no file. Null for an unknown
/// one; the empty name is UTC.
using zone_finder = std::function<const time_zone*(std::string_view name)>;

/// Where a job that is defined now announces its failures.
struct announcement_route {
  std::string sender = {};  ///< The name of the scheduler's component.
  std::string mount = {};   ///< Of the trigger component; empty if there is none.
  std::string problem = {};  ///< Why there is none.
};

/// What all decisions of a namespace have in common.
struct settings {
  layout paths;
  zone_finder zones;
  ageing growth;
  /// Never null.
  std::shared_ptr<definition_cache> definitions = std::make_shared<definition_cache>();
  set_aside aside = {};
  std::shared_ptr<worker_logins> logins = std::make_shared<worker_logins>();  ///< Never null.
  std::size_t max_log_bytes = 0;  ///< Of all task logs together.
  announcement_route announcements = {};
  duration keep_runs = 0;  ///< For so long after its end, a run occupies its key.
  /// Never null.
  std::shared_ptr<retention_hints> retention = std::make_shared<retention_hints>();
  /// Changes that the next batch must know before the actor can report them. It could otherwise see
  /// the slot that a task has freed, but miss that task's urgent successor. Never null.
  std::shared_ptr<change_set> touched = std::make_shared<change_set>();
  std::shared_ptr<recent_ends> ends = std::make_shared<recent_ends>();  ///< Never null.
  run_limits counts = {};
  std::shared_ptr<worker_parser> worker_records = std::make_shared<worker_parser>();  ///< Not null.
};

/// Something that people should hear of, for the log. What does not apply is empty.
struct notice {
  std::string_view event;  ///< a literal
  std::string job, run, task, reason;
  std::string key = {};  ///< `commit_decision` sets it if the run's name is the hash of its key.
};

/// A job's new revision, for the log.
struct redefinition {
  std::string job;
  std::uint32_t revision = 0;
  std::string user, changes;
};

/// What a decision did, for metrics and the log. Counts only if the decision comes to pass.
struct tally {
  std::vector<duration> lateness;  ///< of the runs that were begun
  std::vector<duration> waited;    ///< by the tasks that were given out, since they were READY
  std::size_t succeeded = 0, retried = 0, dead = 0, lost = 0;  ///< tasks
  std::size_t moved = 0, preempted = 0;  ///< tasks that left a worker for another, or for others
  std::size_t dropped = 0;  ///< instants, events and runs to follow that became no runs
  std::size_t overdue = 0;  ///< tasks that are later than promised
  std::size_t missed = 0;   ///< occasions on which fire times were not made up for
  std::size_t missed_fire_times = 0;
  /// Runs that ended, and those that are later than their job promises.
  std::size_t runs_succeeded = 0, runs_failed = 0, runs_cancelled = 0, runs_overdue = 0;
  std::size_t dropped_log_bytes = 0;  ///< Output of tasks for which there was no room.
  std::vector<notice> notices;
  std::vector<redefinition> redefinitions;
  std::vector<run_name> ended_runs;  ///< For the clients that wait for them.
  std::size_t unannounced = 0;  ///< Failed runs that did not reach their `on_failure`.
  std::size_t failure_events = 0;  ///< Numbers the events of this decision.
  bool has_evicted = false;
};

/// What a layer leaves for the layers above it. `commit_decision` handles all of it, so an event
/// and its consequences share a transaction.
struct decision_events {
  std::deque<task_name> blocked_tasks;  ///< A repair has voided their attempts.
  std::deque<task_name> ended_tasks;
  std::deque<run_name> ended_runs;
  std::deque<std::string> freed_jobs;  ///< A run no longer counts against their limits.
  std::set<std::string> drained_jobs;  ///< They have fewer ready tasks.
  std::set<std::string> backlog_jobs;  ///< Other runs may be able to leave their backlogs.
  /// Runs, by job, in which a task has changed beside one that waits for RetryLater.
  std::set<std::pair<std::string, std::string>> deferring_runs;
};

template <class Event>
Event take_event(std::deque<Event>& events) {
  auto first = std::move(events.front());
  events.pop_front();
  return first;
}

/// The scheduler's nodes while a decision looks at and changes them. What is changed through the
/// pointers is written by `commit`. Indexes, inboxes and timers change at once.
class book {
public:
  /// `common` outlives it; `random` is any number, a new one for each decision.
  book(troupe::decision_tree& tree, const settings& common, std::uint64_t random);

  [[nodiscard]] troupe::decision_tree& tree() noexcept { return tree_; }
  [[nodiscard]] const layout& paths() const noexcept { return common_.paths; }
  [[nodiscard]] const settings& common() const noexcept { return common_; }
  [[nodiscard]] const set_aside& aside() const noexcept { return common_.aside; }
  /// Calendar time, for schedules and the dates of runs.
  [[nodiscard]] instant now() const { return tree_.now().ms; }
  /// Calendar time without its steps, for timers and all times of tasks.
  [[nodiscard]] instant elapsed() const { return tree_.elapsed().ms; }
  /// Calendar time minus elapsed time.
  [[nodiscard]] duration clock_offset() const { return now() - elapsed(); }
  /// Another number at each call.
  std::uint64_t random() noexcept;

  /// Null if there is none.
  job_record* job(std::string_view job);
  trigger_record* trigger(std::string_view job);
  dropped_record* dropped(std::string_view job);
  run_record* run(std::string_view job, std::string_view run);
  bulk_record* bulk(std::string_view job, std::string_view run);
  task_record* task(const task_name& name);
  pool_record* pool(std::string_view pool);
  holding_record* holding(std::string_view worker);
  /// The index whose chunks are the children of `path`.
  packed_index& index(const std::string& path);
  /// The record in the znode `triggers`, whose `fence` and `lost_until` apply to all jobs.
  const trigger_record& mount_trigger();
  void set_mount_trigger(trigger_record record);

  /// Of a record that this decision has read or added.
  [[nodiscard]] record_zxids run_zxids(std::string_view job, std::string_view run) const;
  [[nodiscard]] record_zxids task_zxids(const task_name& name) const;

  /// The transaction that has created a run, which may be corrupt. Nothing if there is no such run.
  std::optional<troupe::zxid> run_creation(std::string_view job, std::string_view run) {
    return runs_.creation(job, run);
  }

  /// These two are valid until `forget_lists`.
  job_lists& lists_of(const std::string& job);
  [[nodiscard]] run_order order_of(const std::string& job) {
    return {tree_, paths(), job, lists_of(job)};
  }
  /// Of a run that this decision has read or added.
  [[nodiscard]] std::string order_entry_of(std::string_view job, std::string_view run) const {
    return order_entry(run_zxids(job, run).created, run);
  }

  void add_job(std::string_view job, job_record record);
  void add_trigger(std::string_view job, trigger_record record);
  /// Of a job whose trigger exists.
  dropped_record& add_dropped(std::string_view job);
  /// Also adds the run to the job's `run_order`.
  run_record& add_run(std::string_view job, std::string_view run, run_record record);
  /// Creates or replaces the run's bulk record.
  void set_bulk(std::string_view job, std::string_view run, bulk_record record);
  /// Removes the record at once, if it exists, without reading it.
  void drop_bulk(std::string_view job, std::string_view run);
  task_record& add_task(const task_name& name, task_record record);
  void add_pool(std::string_view pool, pool_record record);
  /// Removes it at once.
  void drop_pool(std::string_view pool);
  /// Made at once, because assignments go below it.
  holding_record& add_holding(std::string_view worker);
  /// Discards the unwritten changes of lists whose znodes are about to be removed.
  void forget_lists(const std::string& job) { lists_.erase(job); }
  void forget_job(std::string_view job);
  void forget_run(std::string_view job, std::string_view run);
  void forget_holding(std::string_view worker);

  /// For a new run, which counts its tasks already.
  void set_parameters(std::string_view job, std::string_view run, std::string text);
  /// Returns the parameters of a run, also of one that this decision has created.
  std::string run_parameters(std::string_view job, std::string_view run);
  /// Gives the run the znode `~params` if the worker may be a ZooKeeper client, which reads it.
  void publish_parameters(const task_name& name, const std::string& worker);

  /// The sorted names of a run's stored tasks, with `~params` and `~bulk`. The run may be corrupt.
  std::vector<std::string> run_parts(const std::string& job, const std::string& run);
  /// Removes one of those at once, without reading it.
  void remove_run_part(const task_name& name);
  /// The first `limit` stored tasks of a run whose names sort after `after`.
  std::vector<std::string> task_names(const std::string& job, const std::string& run,
                                      const std::string& after, std::size_t limit);
  /// These return the znode whose ACL protects the data. It need not exist.
  std::string task_znode(const task_name& name);
  std::string parameters_znode(std::string_view job, std::string_view run);

  /// Returns the ACL for a new znode below `parent` that holds a job's parameters or results: the
  /// job's, if every client may read `parent` but not the job. Otherwise it is empty, to inherit.
  troupe::acl acl_for_data(std::string_view job, const std::string& parent);

  /// Refuses the decision if there is none.
  const known_job& definition(std::string_view job, std::uint32_t revision);
  /// Of a task that exists.
  const task_definition& definition(const task_name& name, const task_record& task);

  work_budget budget;
  tally seen;
  /// The path of the timer or ready task that this decision has handled last. If a decision with
  /// one step fails, the leader continues without that entry's scope.
  std::string subject;

  decision_events events;
  /// The lists of the ready index. `commit` does not flush them.
  list_buffer ready_lists;
  /// The last result of `class_for`. Its znode may be gone.
  std::optional<std::pair<class_record, std::string>> last_class;

  /// Writes all records that have changed.
  void commit();
  /// Writes at least those of one run and its tasks.
  void commit_run(std::string_view job, std::string_view run);

private:
  /// Empty if every client may read the znode.
  const troupe::acl& closed_acl(const std::string& path);

  troupe::decision_tree& tree_;
  const settings& common_;
  std::uint64_t random_;
  table<job_record> jobs_;
  table<trigger_record> triggers_;
  std::optional<trigger_record> mount_trigger_;
  bool is_mount_trigger_changed_ = false;
  table<dropped_record> dropped_;
  run_store runs_;
  table<bulk_record> bulks_;
  table<pool_record> pools_;
  table<holding_record> holdings_;
  std::map<std::string, packed_index> indexes_;
  std::map<std::string, job_lists> lists_;  ///< By job.
  std::map<std::string, troupe::acl> closed_acls_;  ///< The results of `closed_acl`.
  std::map<std::string, std::shared_ptr<const known_job>> definitions_;
  struct {
    std::string job;
    std::uint32_t revision = 0;
    const known_job* known = nullptr;  ///< One of `definitions_`, or null.
  } last_definition_;
};

/// Refuses the decision.
[[noreturn]] void refuse(troupe::error_code error, const std::string& why);
/// Refuses with `no_node` and the code `no_job`.
[[noreturn]] void refuse_missing_job(const std::string& job);

}  // namespace scheduler
