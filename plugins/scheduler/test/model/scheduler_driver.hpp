/// Runs the scheduler's decisions in a tree in memory, and follows what they store.
#pragma once

#include <functional>
#include <set>

#include "../desk.hpp"
#include "comparison.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/successors.hpp"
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

  explicit scheduler_driver(std::vector<modelled_job> defined) : jobs(std::move(defined)) {}

  /// A new leader has only the tree.
  void change_leader() {
    server.common = settings{server.common.paths, server.common.zones, {}};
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

protected:
  void note(const std::string& line) { (state.trace += line) += '\n'; }

  stored_task& stored(const task_name& name) {
    return state.stored.at(name.job).at(name.run).parts.at(name.task);
  }

  void decide(const decision& body) {
    try {
      transact(body, !loses_decisions);
    } catch (const lost_decision&) {
      transact(body, true);
    }
  }

  bool call(bool model_accepts, const decision& body) {
    try {
      decide(body);
    } catch (const troupe::decision_refused& refusal) {
      MODEL_EXPECT(!model_accepts, std::string{"only the scheduler refuses: "} + refusal.what());
      note("  refused");
      return false;
    }
    MODEL_EXPECT(model_accepts, "only the model refuses");
    return true;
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

private:
  struct lost_decision {};

  void transact(const decision& body, bool commits) {
    tree_with_quotas tree{server.tree, state.full_job, excess_znodes};
    server.transact([&](auto&) {
      book with{tree, server.common, tree.next_zxid().value};
      while (batch_size > 0 && !is_batch_full(with))
        ++with.followed;
      with.followed -= batch_size;
      body(with);
      commit_decision(with);
      if (!commits) throw lost_decision{};
    });
    read_changes(server.tree, server.common.paths, state.stored);
    std::ranges::move(tree.failure_events, std::back_inserter(state.undelivered));
    for (const auto& job : jobs) {
      const auto& name = job.definition.name;
      state.workers.observe(job.definition, state.stored[name], server.tree.now().ms);
    }
    for (auto& [job, model] : state.models)
      model.deleted_until = state.workers.deleted_until(job);
  }

  std::set<std::string> worker_names_;  ///< Claims view these names, and outlive a task's record.
};

}  // namespace scheduler_model
