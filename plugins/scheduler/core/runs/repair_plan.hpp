/// Plans a repair: it changes some outcomes, and then asks `derive_readiness`, upstream first,
/// which of the other outcomes still hold.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/runs/readiness.hpp"

namespace scheduler {

enum class repair_kind : std::uint8_t {
  unsuccessful,  ///< Repeats every task that has ended without success.
  from_task,     ///< Repeats a task or an item, and all tasks below it.
  resolve,       ///< Marks a dead task or item as succeeded or skipped.
};

struct repair_request {
  repair_kind kind = repair_kind::unsuccessful;
  std::uint32_t root = 0;                       ///< The named task, or the named item's group.
  repair_step root_step = repair_step::keep;    ///< The step that the root gets.
  task_state root_state = task_state::blocked;  ///< The root's state after the repair.
};

struct repair_plan {
  std::vector<repair_step> steps;  ///< One for each task of the definition.
  /// The groups that an operator has ended, and whose items have run on inputs that are repeated.
  std::vector<std::uint32_t> stale_groups = {};
};

/// @param tasks the records of the definition's tasks, without their items
repair_plan plan_repair(const task_graph& graph, const std::vector<task_record>& tasks,
                        const repair_request& request);

/// Whether the task's rule has let it start, and it has not ended.
bool is_under_way(const task_record& task);

/// Whether `step` repeats the task.
/// @param group null unless the task is a shard or an item
bool is_repeated(repair_step step, const task_record& task, const task_record* group);

constexpr bool deletes_items(repair_step step) {
  return step == repair_step::new_items || step == repair_step::drop_items;
}

/// Describes the first difference that keeps a run of `before` from continuing with `after`.
/// Returns an empty text if there is none.
std::string graph_difference(const std::vector<task_definition>& before,
                             const std::vector<task_definition>& after);

}  // namespace scheduler
