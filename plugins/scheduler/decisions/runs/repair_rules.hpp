/// The rules that the planning of a repair and its batches share. They read no znode.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/records.hpp"
#include "decisions/nodes/definition_cache.hpp"

namespace scheduler {

/// Whether `step` repeats the task.
/// @param group null unless the task is a shard or an item
bool is_repeated(repair_step step, const task_record& task, const task_record* group);

/// Returns the positions of the job's tasks, each after those that it depends on.
std::vector<std::uint32_t> upstream_first(const known_job& known);

/// Describes the first difference that keeps a run of `before` from continuing with `after`.
/// Returns an empty text if there is none.
std::string graph_difference(const std::vector<task_definition>& before,
                             const std::vector<task_definition>& after);

}  // namespace scheduler
