/// Derives what may run from a job's graph and its tasks' outcomes. Normal progress passes the
/// stored outcomes, and a repair passes those that it plans.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "core/znodes/records.hpp"

namespace scheduler {

/// A job's tasks, by their positions in its definition.
struct task_graph {
  struct node {
    dependency_rule rule = dependency_rule::all_success;
    std::vector<std::uint32_t> upstream = {};
    std::optional<std::uint32_t> source = {};  ///< The upstream task that `for_each` names.
  };
  std::vector<node> nodes;
  std::vector<std::uint32_t> upstream_first;  ///< A repair's stored cursor depends on this order.
};

/// The tasks must have passed `check_job`.
task_graph graph_of(const std::vector<task_definition>& tasks);

struct task_standing {
  task_state state = task_state::blocked;
  bool is_skipped_by_rule = false;  ///< Its upstream tasks caused the skip, not its items.
};
task_standing standing_of(const task_record& task) noexcept;
using standing_reader = std::function<task_standing(std::uint32_t task)>;

/// Returns whether a task starts, waits or is skipped. A skip that a failure caused counts as a
/// failure, and a `for_each` task waits for its source under every rule.
/// @param counted the states of the upstream tasks, if they are known; this saves reading them all
readiness derive_readiness(const task_graph& graph, std::uint32_t task, const standing_reader& read,
                           std::optional<upstream_counts> counted = {});

/// Returns the state of a fanned-out task that has started: BLOCKED until its last item ends.
task_state state_of_group(const upstream_counts& items) noexcept;

}  // namespace scheduler
