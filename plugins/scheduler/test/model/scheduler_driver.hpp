/// Runs the scheduler's decisions in a tree in memory, and follows what they store.
#pragma once

#include <functional>
#include <optional>
#include <set>

#include "../desk.hpp"
#include "backlog_comparison.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/runs/backlog_runs.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/successors.hpp"
#include "level_plan.hpp"
#include "tree_with_quotas.hpp"
#include "worker_model.hpp"

namespace scheduler_model {

enum class worker_report : std::uint8_t { complete, die, fail, give_up, begin, heartbeat };

/// All that changes during a history, apart from the tree.
struct lockstep_state {
  stored_jobs stored;
  std::map<std::string, job_model> models;
  /// By job, the requests that have neither become runs nor been named as dropped.
  std::map<std::string, std::map<std::string, origin>> open_requests;
  std::vector<std::string> undelivered;  ///< Failure events on their way to the handler.
  std::size_t expected_undelivered = 0;
  worker_model workers;
  std::string full_job;
  instant quota_changed_at = 0;
  std::string trace;
};

class scheduler_driver {
public:
  using decision = std::function<void(book&)>;

  scheduler_driver(std::vector<modelled_job> defined, level_plan levels)
      : jobs(std::move(defined)), levels_(levels) {
    levels_.apply(server.tree);
  }

  /// The ensemble's level may rise between two steps of a history.
  void begin_step() {
    const auto before = server.tree.ensemble_level.level;
    levels_.apply(server.tree);
    if (server.tree.ensemble_level.level != before) note("the level rises");
  }

  /// A new leader has only the tree.
  void change_leader() {
    server.common = settings{server.common.paths, server.common.zones, {100, ageing_period}};
    server.common.announcements = {"tasks", "/triggers"};
    server.common.keep_runs = one_day;  // No key expires during a history.
  }

  void audit() {
    server.decide([&](book& with) { znode_audit{with}.check(state.stored); });
  }

  std::vector<task_name> tasks_where(bool (*holds)(const task_record&), bool of_all_runs = false) {
    std::vector<task_name> names;
    for (const auto& [job, runs] : state.stored) {
      for (const auto& [name, run] : runs) {
        if (run.state != run_state::active && !of_all_runs) continue;
        for (const auto& [part, task] : run.parts)
          if (holds(task)) names.push_back({job, name, part});
      }
    }
    return names;
  }
  std::vector<task_name> held_tasks() {
    return tasks_where([](const auto& task) { return is_held(task.state) && !is_revoked(task); });
  }
  claim claim_of(const task_name& name) {
    const auto& task = stored(name);
    return {*worker_names_.insert(task.attempts.back().worker).first, task.attempt, task.fence};
  }

  scheduler_tests::desk server;
  std::vector<modelled_job> jobs;
  lockstep_state state;
  std::size_t batch_size = 0;    ///< If set, a batch is full after so many tasks.
  bool loses_decisions = false;  ///< Each decision runs twice, and only the second one commits.
  std::size_t runs_from_backlog = 0, continued_runs = 0;
  std::size_t lists = 0, refused_lists = 0;  ///< A refused list has lost only its end.

protected:
  friend class list_call;

  void note(const std::string& line) { (state.trace += line) += '\n'; }

  stored_task& stored(const task_name& name) {
    return state.stored.at(name.job).at(name.run).parts.at(name.task);
  }

  [[nodiscard]] const job_definition& definition_of(const std::string& name) const {
    return std::ranges::find(jobs, name, [](auto& job) { return job.definition.name; })->definition;
  }

  /// From level 9, the key of a cancelled run refuses a start. The models know neither whether a
  /// cancellation is in progress nor the state of an archived run, so this reads the records.
  bool is_key_refused(const std::string& job, const std::string& name) {
    if (server.tree.ensemble_level.level == troupe::min_level) return false;
    const auto& model = state.models.at(job);
    if (model.runs.contains(name)) {
      const auto run = server.run(job, name);
      return run.state == run_state::active ? run.withdrawn : run.state == run_state::cancelled;
    }
    return model.archived.contains(name) && server.decide([&](book& with) {
      return find_archived(with, job, name).value().summary.state == run_state::cancelled;
    });
  }

  [[nodiscard]] bool is_source(const task_name& name) const {
    const auto& tasks = definition_of(name.job).tasks;
    return std::ranges::count(tasks, name.task, &task_definition::each_of) > 0;
  }

  /// After a restore, no task may get a worker. The models go on as if all runs were released.
  void check_and_release_started_runs() {
    MODEL_EXPECT(tasks_where([](const auto& task) { return !task.place.empty(); }).empty(),
                 "a task is in the ready index after a restore");
    for (const auto& defined : jobs) {
      const auto& job = defined.definition.name;
      const auto marked =
          server.decide([&](book& in) { return first_marked_runs(in, job, 9'999); });
      for (const auto& run : marked)
        decide([&](book& with) { release_started_run(with, job, run); });
      decide([&](book& with) { end_hold(with, job); });
    }
  }

  bool is_last_start_lost(const task_name& name, const claim& by) {
    const auto& runs = state.stored[name.job];
    const auto run = runs.find(name.run);
    if (run == runs.end() || !run->second.parts.contains(name.task)) return false;
    const auto& task = stored(name);
    if (task.losses == 0 || is_over(task.state) || by.fence <= lost_fence_) return false;
    return std::ranges::all_of(task.attempts, [&](const attempt_record& attempt) {
      if (attempt.fence == by.fence) return attempt.why == reason::grace_over;
      return attempt.fence < by.fence || attempt.started == 0;
    });
  }

  task_model& modelled(const task_name& name) {
    return state.models.at(name.job).runs.at(name.run).graph.at(id_of(name.task));
  }

  void end_attempt(const task_name& name, task_state outcome, std::size_t items = 0) {
    state.models.at(name.job).change(name.run, [&](run_model& run) {
      run.end_attempt(id_of(name.task), outcome, items);
      return true;
    });
  }

  /// Tells the model what placement, a retry rule or a timeout did with a started task.
  void follow_attempt(const task_name& name) {
    auto& task = modelled(name);
    const auto now = modelled_state(stored(name).state);
    if (now == task.state || task.is_paused || task.ended() || task.state == task_state::blocked)
      return;
    note("  " + entry_of(name) + " " + std::string{to_string(now)});
    if (!is_held(now)) return end_attempt(name, now == task_state::dead ? now : task_state::ready);
    if (task.state == task_state::cancelling) return;
    task.state = now;
    task.timed_out = now == task_state::cancelling;
    MODEL_EXPECT(!task.timed_out || state.workers.find(name)->has_timed_out(server.tree.now().ms),
                 "an attempt is stopped before its timeout: " + entry_of(name));
  }

  /// Tells the models which retries, repairs and runs of a backlog have got their turn.
  void follow_backlogs() {
    for (auto& entry : state.models) {
      const auto& job = entry.first;
      auto& model = entry.second;
      follow_retries(state.stored[job], model);
      follow_rerun_failed(state.stored[job], model);
      if (model.backlog.is_empty()) continue;
      const auto postponed = model.backlog.postponed.size();
      const auto left = server.decide(
          [&](book& with) { return follow_backlog(with, job, state.stored[job], model); });
      for (const auto& run : left)
        note("  " + job + "." + run + " leaves the backlog");
      runs_from_backlog += left.size();
      continued_runs += postponed - model.backlog.postponed.size();
    }
  }

  /// `replace` ends several runs at once, in no promised order. The follower's list shows it.
  std::vector<ended_run> take_ended_runs(const job_definition& job) {
    auto ended = std::exchange(state.models.at(job.name).ended, {});
    if (ended.size() < 2 || job.overlap.policy != overlap_policy::replace) return ended;
    for (const auto& other : jobs) {
      if (std::ranges::count(other.definition.follows, job.name) == 0) continue;
      const auto pending =
          server.decide([&](book& with) { return with.trigger(other.definition.name)->following; });
      std::ranges::stable_sort(ended, {}, [&](const ended_run& run) {
        return std::ranges::find(pending, run.name) - pending.begin();
      });
    }
    return ended;
  }

  void decide(const decision& body) {
    try {
      transact(body, !loses_decisions);
    } catch (const lost_decision&) {
      transact(body, true);
    }
  }

  /// Returns the scheduler's refusal, if any.
  std::optional<std::string> try_call(const decision& body) {
    try {
      decide(body);
    } catch (const troupe::decision_refused& refusal) {
      note("  refused");
      return refusal.what();
    }
    return std::nullopt;
  }

  static bool agree(bool model_accepts, const std::optional<std::string>& refusal) {
    MODEL_EXPECT(!model_accepts || !refusal, "only the scheduler refuses: " + *refusal);
    MODEL_EXPECT(model_accepts || refusal, "only the model refuses");
    return model_accepts;
  }

  bool call(bool model_accepts, const decision& body) {
    return agree(model_accepts, try_call(body));
  }

  hearing send_report(worker_report kind, const task_name& name, const claim& by,
                      const std::vector<std::string>& items) {
    if (kind <= worker_report::give_up) state.workers.end(name, by.fence);
    auto reply = hearing::stale;
    decide([&](book& with) {
      if (kind == worker_report::complete) reply = complete(with, name, by, "", items);
      if (kind == worker_report::die) reply = fail(with, name, by, "", "", true);
      if (kind == worker_report::fail) reply = fail(with, name, by, "", "", false);
      if (kind == worker_report::give_up) reply = give_up(with, name, by);
      if (kind == worker_report::begin) reply = scheduler::begin(with, name, by);
      if (kind == worker_report::heartbeat) reply = heartbeat(with, name, by, "");
    });
    return reply;
  }

  std::size_t excess_znodes = 0;  ///< A decision has no room until it has removed so many.
  std::uint64_t lost_fence_ = 0;  ///< The highest fence before the newest restore.

private:
  struct lost_decision {};

  void transact(const decision& body, bool commits) {
    tree_with_quotas tree{server.tree, state.full_job, excess_znodes};
    server.transact([&](auto&) {
      book with{tree, server.common, tree.next_zxid().value};
      if (batch_size > 0) {
        constexpr auto kind = work_kind::batch_task;
        with.budget.spend(kind, work_budget::share(kind) - batch_size);
      }
      body(with);
      commit_decision(with);
      if (!commits) throw lost_decision{};
    });
    read_changes(server.tree, server.common, state.stored);
    std::ranges::move(tree.failure_events, std::back_inserter(state.undelivered));
    for (const auto& job : jobs) {
      const auto& name = job.definition.name;
      state.workers.observe(job.definition, state.stored[name], server.tree.now().ms);
    }
    for (auto& [job, model] : state.models)
      model.deleted_until = state.workers.deleted_until(job);
  }

  level_plan levels_;
  std::set<std::string> worker_names_;  ///< Claims view these names, and outlive a task's record.
};

}  // namespace scheduler_model
