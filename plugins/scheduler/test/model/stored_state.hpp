/// A decoded copy of the scheduler's runs, and the invariants of its znodes.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>

#include <troupe/base/znode_path.hpp>
#include <troupe/testing/memory_tree.hpp>

#include "codec/record_codec.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/book.hpp"

/// Much cheaper than Catch2's assertions. It ends the history, whose later steps would mean
/// nothing.
#define MODEL_EXPECT(condition, message) ((condition) ? void() : throw std::logic_error(message))

namespace scheduler_model {

using namespace scheduler;

struct stored_task : task_record {
  std::uint64_t began_at = 0, ended_at = 0;  ///< The zxids around its last attempt.
  std::vector<std::string> listed;           ///< The items of its last accepted result.
};

struct stored_run : run_record {
  std::map<std::string, stored_task> parts;  ///< Tasks and items.
  std::uint64_t created_at = 0;              ///< The zxid.
  bool changed = true;                       ///< Since the last check.
  bool may_overlap = false;                  ///< It was started with `now` or `at_a_time`.
};

using stored_runs = std::map<std::string, stored_run>;
using stored_jobs = std::map<std::string, stored_runs>;

/// A restore has taken the task from its worker, whose grace period still runs.
inline bool is_revoked(const task_record& task) {
  return task.state == task_state::lost && task.attempts.back().fence < task.fence;
}

inline void read_task(book& with, const task_name& name, stored_run& run, std::uint64_t zxid) {
  const auto* const record = with.task(name);
  if (record == nullptr) return void(run.parts.erase(name.task));
  auto& task = run.parts[name.task];
  if (is_held(task.state) && !is_held(record->state)) task.ended_at = zxid;
  if (record->attempt != task.attempt) task.began_at = zxid;
  static_cast<task_record&>(task) = *record;
}

/// Follows the changes of the tree's last transaction. It reads through a `book`, which knows the
/// layouts of all levels. Reading outside a transaction keeps the tree's list of changes.
inline void read_changes(troupe::testing::memory_tree& tree, const settings& common,
                         stored_jobs& jobs) {
  const auto prefix = common.paths.folder("runs") + "/";
  const auto zxid = tree.contents().last_zxid;
  std::optional<book> with;
  for (const auto& path : tree.changed()) {
    if (!path.starts_with(prefix) || troupe::base_name(path).starts_with('~')) continue;
    const auto first = path.find('/', prefix.size());
    if (first == path.npos) continue;
    const auto second = path.find('/', first + 1);
    const auto job = path.substr(prefix.size(), first - prefix.size());
    const auto name = path.substr(first + 1, second - first - 1);
    if (!with) with.emplace(tree, common, 0);
    const auto* const record = with->run(job, name);
    if (record == nullptr) {
      jobs[job].erase(name);
      continue;
    }
    auto& run = jobs[job][name];
    run.changed = true;
    if (second != path.npos) {
      read_task(*with, {job, name, path.substr(second + 1)}, run, zxid);
      continue;
    }
    static_cast<run_record&>(run) = *record;
    run.created_at = with->run_zxids(job, name).created.value;
    // A change of a run's only task may be a change of the run's znode.
    if (run.tasks > 1) continue;
    if (run.parts.size() == 1) {
      read_task(*with, {job, name, run.parts.begin()->first}, run, zxid);
    } else {
      for (const auto& task : with->task_names(job, name, {}, 1))
        read_task(*with, {job, name, task}, run, zxid);
    }
  }
}

/// Returns the names of the runs in the job's history.
inline std::set<std::string> archived_runs(book& with, const std::string& job) {
  std::set<std::string> names;
  const auto history = with.paths().history(job);
  for (const auto& day : with.tree().children(history))
    for (const auto& run : with.tree().children(history + "/" + day))
      names.insert(run);
  return names;
}

/// Checks that counters, indexes, inboxes and the pool `p` match the tasks.
class znode_audit {
public:
  explicit znode_audit(book& with) : with_(with) {}

  void check(const stored_jobs& jobs) {
    for (const auto& [job, runs] : jobs) {
      timers_.insert(with_.trigger(job)->timer);
      const auto active = std::ranges::count_if(
          runs, [](const auto& run) { return run.second.state == run_state::active; });
      MODEL_EXPECT(std::cmp_equal(with_.trigger(job)->active_count(), active),
                   "the count of active runs is wrong: " + job);
      for (const auto& [name, run] : runs)
        add_run(job, name, run);
    }
    check_index("ready", 4, ready_);
    check_index("timers", 3, timers_);
    const auto& pool = *with_.pool("p");
    MODEL_EXPECT(pool.used == in_pool_ && pool.used <= pool.limit, "the pool's count is wrong");
    for (const auto& worker : with_.tree().children(with_.paths().folder("inbox"))) {
      const auto &stored = *with_.holding(worker), &counted = holdings_[worker];
      MODEL_EXPECT(stored.tasks == counted.tasks && stored.spread == counted.spread &&
                       with_.tree().children(with_.paths().inbox(worker)).size() +
                               revoked_[worker] ==
                           stored.tasks,
                   "the inbox of " + worker + " is wrong");
    }
  }

private:
  void add_run(const std::string& job, const std::string& name, const stored_run& run) {
    if (!run.timer.empty()) timers_.insert(run.timer);
    std::size_t over = 0, dead = 0, cancelled = 0;
    for (const auto& [part, task] : run.parts) {
      if (is_over(task.state)) ++over;
      if (task.state == task_state::dead) ++dead;
      if (task.state == task_state::cancelled) ++cancelled;
      MODEL_EXPECT((task.state == task_state::ready) != task.place.empty(),
                   part + " has a wrong entry in the ready index");
      if (!task.place.empty()) ready_.insert(task.place);
      if (!task.timer.empty()) timers_.insert(task.timer);
      if (is_held(task.state)) add_held({job, name, part}, task);
    }
    MODEL_EXPECT(run.tasks == run.parts.size() && run.over == over && run.failed == dead &&
                     run.cancelled == cancelled,
                 "the counters of " + name + " are wrong");
    MODEL_EXPECT(std::ranges::count(active_runs(with_, job), name) == (over < run.tasks ? 1 : 0),
                 "the list of active runs is wrong about " + name);
  }

  void add_held(const task_name& name, const task_record& task) {
    const auto& attempt = task.attempts.back();
    const bool is_assigned =
        with_.tree().node(with_.paths().assignment(attempt.worker, name)).has_value();
    MODEL_EXPECT(is_revoked(task) ? !is_assigned : is_assigned && attempt.fence == task.fence,
                 entry_of(name) + " has a wrong assignment");
    if (is_revoked(task)) ++revoked_[attempt.worker];
    const auto& needs = with_.definition(name, task).needs;
    auto& holding = holdings_[attempt.worker];
    ++holding.tasks;
    if (!needs.spread.empty()) ++holding.spread[name.job + "." + needs.spread];
    if (!needs.pool.empty()) ++in_pool_;
  }

  void check_index(const std::string& name, int depth, std::set<std::string>& expected) {
    expected.erase("");
    std::set<std::string> entries{with_.paths().folder(name)};
    for (int level = 0; level < depth; ++level) {
      for (const auto& path : std::exchange(entries, {})) {
        const auto children = with_.tree().children(path);
        MODEL_EXPECT(level == 0 || !children.empty(), path + " is left empty");
        for (const auto& child : children)  // A class has a child `~…` for a backlog's lanes.
          if (!child.starts_with('~')) entries.insert(path + "/" + child);
      }
    }
    MODEL_EXPECT(entries == expected, "the index " + name + " does not match the records");
  }

  book& with_;
  std::set<std::string> ready_, timers_;
  std::map<std::string, holding_record> holdings_;
  std::map<std::string, std::size_t> revoked_;
  std::size_t in_pool_ = 0;
};

}  // namespace scheduler_model
