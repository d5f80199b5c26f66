#include "core/runs/readiness.hpp"

#include <troupe/base/check.hpp>

#include "core/runs/dag.hpp"

namespace scheduler {
namespace {

/// Whether a chain of skips by rules leads from a dead or cancelled task to `task`.
bool inherits_failure(const task_graph& graph, std::uint32_t task, const standing_reader& read) {
  std::vector<bool> visited(graph.nodes.size());
  for (std::vector<std::uint32_t> open{task}; !open.empty();) {
    const auto& node = graph.nodes[open.back()];
    open.pop_back();
    for (const auto before : node.upstream) {
      if (visited[before]) continue;
      visited[before] = true;
      const auto [state, is_skipped_by_rule] = read(before);
      if (state == task_state::dead || state == task_state::cancelled) return true;
      if (is_skipped_by_rule) open.push_back(before);
    }
  }
  return false;
}

upstream_counts count_standings(const task_graph::node& node, const standing_reader& read) {
  upstream_counts counts{static_cast<std::uint32_t>(node.upstream.size())};
  for (const auto before : node.upstream)
    if (const auto state = read(before).state; is_over(state)) counts.add(state);
  return counts;
}

}  // namespace

task_graph graph_of(const std::vector<task_definition>& tasks) {
  const auto downstream = downstream_of(tasks);
  task_graph graph{std::vector<task_graph::node>(tasks.size()), {}};
  auto& order = graph.upstream_first;
  for (std::uint32_t i = 0; i < tasks.size(); ++i) {
    graph.nodes[i].rule = tasks[i].rule;
    if (tasks[i].upstream.empty()) order.push_back(i);
  }
  for (std::size_t done = 0; done < order.size(); ++done) {
    const auto before = order[done];
    for (const auto next : downstream[before]) {
      auto& node = graph.nodes[next];
      node.upstream.push_back(before);
      if (tasks[next].each_of == tasks[before].name) node.source = before;
      if (node.upstream.size() == tasks[next].upstream.size()) order.push_back(next);
    }
  }
  TROUPE_CHECK(order.size() == tasks.size(), "a checked job has a cycle");
  return graph;
}

task_standing standing_of(const task_record& task) noexcept {
  return {task.state,
          task.state == task_state::skipped && task.why == reason::upstream_rule && !task.expanded};
}

readiness derive_readiness(const task_graph& graph, std::uint32_t task, const standing_reader& read,
                           std::optional<upstream_counts> counted) {
  TROUPE_CHECK(task < graph.nodes.size(), "a task is not in its job's graph");
  const auto& node = graph.nodes[task];
  const auto counts = counted ? *counted : count_standings(node, read);
  const auto verdict = judge(node.rule, counts);
  TROUPE_CHECK(verdict != readiness::wait || counts.over() < counts.total,
               "a task waits although all its upstream tasks have ended");
  if (verdict == readiness::skip) return verdict;
  // The other rules treat a skip like a failure in any case. A failure can follow the skip below
  // it, so the search waits for the last upstream task.
  if (node.rule == dependency_rule::none_failed && verdict == readiness::go && counts.skipped > 0 &&
      inherits_failure(graph, task, read))
    return readiness::skip;
  return node.source && !is_over(read(*node.source).state) ? readiness::wait : verdict;
}

task_state state_of_group(const upstream_counts& items) noexcept {
  if (items.over() < items.total) return task_state::blocked;
  if (items.succeeded == items.total) return task_state::succeeded;
  return items.failed > 0 ? task_state::dead : task_state::skipped;
}

}  // namespace scheduler
