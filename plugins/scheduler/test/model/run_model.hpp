/// The reference model of one run. It calls no function of the scheduler, and has no counters,
/// batches or timers: after each change, it derives the state of the whole graph again.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "core/znodes/records.hpp"

namespace scheduler_model {

using scheduler::dependency_rule;
using scheduler::run_state;
using scheduler::task_state;

struct graph_node {
  std::vector<std::size_t> upstream = {};  ///< Earlier nodes of the graph.
  dependency_rule rule = dependency_rule::all_success;
  std::optional<std::size_t> source = {};  ///< The upstream task that `for_each` names.
  std::size_t shards = 0;
  [[nodiscard]] bool is_group() const { return source || shards > 0; }
};
using task_graph = std::vector<graph_node>;

struct task_id {
  std::size_t node = 0;
  std::optional<std::size_t> item = {};
};

/// A task or an item. READY includes SCHEDULED and RETRY_WAIT, and RUNNING includes ASSIGNED.
struct task_model {
  using enum task_state;
  task_state state = blocked;
  bool is_paused = false;
  bool by_operator = false;  ///< An operator has chosen its outcome.
  bool outdated = false;     ///< Its attempt, or its items, ran on inputs that are repeated.
  bool expanded = false;     ///< A group whose items may run.
  bool timed_out = false;    ///< It is CANCELLING only because of a timeout.
  std::vector<task_model> items = {};
  scheduler::instant retry_at = 0;  ///< The end of its wait after RetryLater.
  bool operator==(const task_model&) const = default;

  [[nodiscard]] bool ended() const { return state == succeeded || state == skipped || broke(); }
  [[nodiscard]] bool broke() const { return state == dead || state == cancelled; }
  [[nodiscard]] bool has_worker() const {
    return state == running || state == lost || state == cancelling;
  }
  [[nodiscard]] bool is_undecided() const { return state == blocked && !is_paused; }
  [[nodiscard]] bool skipped_by_rule() const {
    return state == skipped && !by_operator && !expanded;
  }
  [[nodiscard]] bool has_item_in_progress() const {
    return std::ranges::any_of(items, &task_model::in_progress);
  }
  [[nodiscard]] bool in_progress() const {
    return (!ended() && (state != blocked || expanded)) || has_item_in_progress();
  }

  void end_by_operator(task_state outcome) {
    state = outcome;
    by_operator = true;
    is_paused = outdated = false;
    retry_at = 0;
  }
  void cancel() {
    timed_out = false;
    if (state == running) state = cancelling;
    if (!ended() && state != cancelling) end_by_operator(cancelled);
  }
  void reset() {
    outdated = has_worker();
    if (!outdated) state = blocked;
    by_operator = false;
  }
  void undo_skip() {
    if (skipped_by_rule()) state = blocked;
    std::ranges::for_each(items, &task_model::undo_skip);
  }
  void reset_with_items() {
    reset();
    expanded = false;
    std::ranges::for_each(items, &task_model::reset);
  }
};

/// An operation returns false if it is refused. The caller then discards the changed model.
class run_model {
public:
  using enum task_state;

  explicit run_model(const task_graph& graph) : tasks(graph.size()), graph_(&graph) {
    for (std::size_t i = 0; i < graph.size(); ++i)
      tasks[i].items.resize(graph[i].shards);
  }

  task_model& at(task_id id) {
    return id.item ? tasks.at(id.node).items.at(*id.item) : tasks.at(id.node);
  }

  [[nodiscard]] run_state state() const {
    if (any([](const auto& task) { return !task.ended(); })) return run_state::active;
    if (any([](const task_model& task) { return task.state == dead; })) return run_state::failed;
    return any(&task_model::broke) ? run_state::cancelled : run_state::succeeded;
  }

  /// Whether the run only waits for RetryLater.
  [[nodiscard]] bool is_deferred() const {
    const auto waits = [](const task_model& task) {
      return task.state == ready && task.retry_at != 0;
    };
    return any(waits) && !any([&](const task_model& task) {
             return !waits(task) && !task.ended() && !task.is_undecided();
           });
  }

  /// The earliest end of a wait after RetryLater, or 0.
  [[nodiscard]] scheduler::instant first_retry() const {
    scheduler::instant first = 0;
    const auto consider = [&](const task_model& task) {
      if (task.state == ready && task.retry_at != 0 && (first == 0 || task.retry_at < first))
        first = task.retry_at;
    };
    for (const auto& task : tasks) {
      consider(task);
      std::ranges::for_each(task.items, consider);
    }
    return first;
  }

  /// Ends the waits after RetryLater whose time has come.
  void end_waits(scheduler::instant now) {
    const auto end_wait = [now](task_model& task) {
      if (task.retry_at <= now) task.retry_at = 0;
    };
    for (auto& task : tasks) {
      end_wait(task);
      std::ranges::for_each(task.items, end_wait);
    }
  }

  /// Applies the dependency rules. A run that waits its turn may not start tasks.
  void advance(bool may_start) {
    for (std::size_t i = 0; i < tasks.size(); ++i) {
      auto& task = tasks[i];
      if (task.is_undecided() && !task.expanded) {
        const auto next = by_rule(i);
        if (next == skipped) task.state = skipped;
        if (next == ready && node(i).is_group()) task.expanded = may_start || task.items.empty();
        if (next == ready && may_start && !node(i).is_group()) task.state = ready;
      }
      for (auto& item : task.items) {
        if (task.expanded && may_start && item.is_undecided()) item.state = ready;
        if (!task.expanded && task.ended() && item.state == blocked) item = {skipped};
      }
      if (task.expanded && task.is_undecided()) task.state = by_items(task);
    }
  }

  /// `outcome` is SUCCEEDED, DEAD, or READY for another attempt.
  void end_attempt(task_id id, task_state outcome, std::size_t items = 0) {
    auto& task = at(id);
    if (std::exchange(task.timed_out, false)) task.state = running;
    if (task.state == cancelling && (outcome != succeeded || task.outdated))
      return task.end_by_operator(cancelled);
    task.state = task.outdated ? blocked : outcome;
    task.outdated = false;
    has_new_death = has_new_death || task.state == dead;
    for (std::size_t i = 0; i < tasks.size(); ++i)
      if (task.state == succeeded && node(i).source == id.node) tasks[i].items.resize(items);
  }

  bool pause(task_id id, bool wanted) {
    auto& task = at(id);
    if (task.ended() || task.has_worker() || task.is_paused == wanted) return false;
    task.is_paused = wanted;
    task.retry_at = 0;  // The rest of that wait counts against `max_active`.
    return true;
  }

  bool cancel(task_id id) {
    auto& task = at(id);
    if (task.ended() || (task.state == cancelling && !task.timed_out)) return false;
    task.cancel();
    if (task.expanded) std::ranges::for_each(task.items, &task_model::cancel);
    return true;
  }

  bool cancel() {
    for (auto& task : tasks) {
      task.cancel();
      std::ranges::for_each(task.items, &task_model::cancel);
    }
    return true;
  }

  /// `tasks succeed` and `tasks skip`.
  bool mark(task_id id, task_state outcome) {
    auto& task = at(id);
    const bool is_repair = task.state == dead;
    if (task.has_worker() || (task.ended() && !is_repair)) return false;
    task.end_by_operator(outcome);
    if (!is_repair) return true;
    for (auto& item : task.items)
      if (item.broke()) item.end_by_operator(outcome);
    if (auto& group = tasks[id.node]; group.state == dead) group.state = by_items(group);
    return repair_below(tasks);
  }

  bool rerun() {
    const auto before = tasks;
    for (auto& task : tasks) {
      if (task.state == succeeded && !task.expanded) continue;
      if (task.ended() && task.state != succeeded && task.outdated) task.reset_with_items();
      if (task.ended() && task.state != succeeded) task.reset();
      for (auto& item : task.items)
        if (item.ended() && item.state != succeeded) item.reset();
    }
    return repair_below(before);
  }

  bool rerun(task_id id) {
    const auto before = tasks;
    auto& root = tasks[id.node];
    if (id.item ? !root.expanded || !at(id).ended() : by_rule(id.node) == skipped) return false;
    if (at(id).in_progress() || (id.item && root.outdated) || may_have_lost_items(id.node))
      return false;
    at(id).reset_with_items();
    root.reset();
    std::vector<bool> below(tasks.size());
    below[id.node] = true;
    for (auto i = id.node + 1; i < tasks.size(); ++i) {
      below[i] = count_upstream(i, [&](auto up) -> bool { return below[up]; }) > 0;
      if (below[i] && tasks[i].in_progress()) return false;
      if (below[i]) tasks[i].reset_with_items();
    }
    return repair_below(before);
  }

  template <class Predicate>
  [[nodiscard]] bool any(Predicate holds) const {
    return std::ranges::any_of(tasks, holds) || std::ranges::any_of(tasks, [&](const auto& task) {
             return std::ranges::any_of(task.items, holds);
           });
  }

  std::vector<task_model> tasks;
  bool has_new_death = true;  ///< A failure of the run would be announced.

private:
  [[nodiscard]] const graph_node& node(std::size_t i) const { return (*graph_)[i]; }

  template <class Predicate>
  [[nodiscard]] std::size_t count_upstream(std::size_t i, Predicate holds) const {
    return static_cast<std::size_t>(std::ranges::count_if(node(i).upstream, holds));
  }

  [[nodiscard]] std::size_t failed_upstream(std::size_t i) const {
    return count_upstream(i, [&](std::size_t up) {
      return tasks[up].broke() || (tasks[up].skipped_by_rule() && failed_upstream(up) > 0);
    });
  }

  /// Returns READY, SKIPPED, or BLOCKED if the rule is still open.
  [[nodiscard]] task_state by_rule(std::size_t i) const {
    const auto all = node(i).upstream.size();
    const auto ended = count_upstream(i, [&](auto up) { return tasks[up].ended(); });
    const auto good =
        count_upstream(i, [&](std::size_t up) { return tasks[up].state == succeeded; });
    const auto rule = node(i).rule;
    if (all == 0) return ready;
    if (rule == dependency_rule::all_success && good < ended) return skipped;
    const auto broken = count_upstream(i, [&](auto up) { return tasks[up].broke(); });
    if (rule == dependency_rule::none_failed && (ended == all ? failed_upstream(i) : broken) > 0)
      return skipped;
    if (rule == dependency_rule::one_success && ended == all && good == 0) return skipped;
    if (node(i).source && !tasks[*node(i).source].ended()) return blocked;
    return ended == all || (rule == dependency_rule::one_success && good > 0) ? ready : blocked;
  }

  /// Release 0.4.0 discarded the items of a marked group.
  [[nodiscard]] bool may_have_lost_items(std::size_t i) const {
    const auto source = node(i).source;
    return source && tasks[*source].state == succeeded && !tasks[*source].by_operator &&
           tasks[i].state == succeeded && tasks[i].by_operator && tasks[i].items.empty();
  }

  static task_state by_items(const task_model& group) {
    if (!std::ranges::all_of(group.items, &task_model::ended)) return blocked;
    if (std::ranges::any_of(group.items, &task_model::broke)) return dead;
    return std::ranges::count(group.items, skipped, &task_model::state) > 0 ? skipped : succeeded;
  }

  /// Repeats the tasks that rest on outcomes which a repair has taken back.
  bool repair_below(const std::vector<task_model> before) {
    const auto was_reset = [&](auto up) { return before[up].ended() && !tasks[up].ended(); };
    const auto lost_result = [&](std::size_t up) {
      return was_reset(up) && before[up].state == succeeded;
    };
    for (std::size_t i = 0; i < tasks.size(); ++i) {
      auto& task = tasks[i];
      if (node(i).source && was_reset(*node(i).source)) {
        if (task.has_item_in_progress()) return false;
        task.items.clear();
        if (task.by_operator) task.expanded = task.outdated = false;
      }
      if (task.state == blocked && !task.expanded) continue;
      const bool is_stale = count_upstream(i, lost_result) > 0 ||
                            (count_upstream(i, was_reset) > 0 && by_rule(i) != ready);
      if (task.skipped_by_rule()) {
        if (by_rule(i) != skipped) task.undo_skip();
      } else if (is_stale && !task.by_operator) {
        task.reset_with_items();
      } else if (is_stale && task.expanded) {
        task.outdated = true;
        task.items = before[i].items;
      }
    }
    return true;
  }

  const task_graph* graph_;
};

}  // namespace scheduler_model
