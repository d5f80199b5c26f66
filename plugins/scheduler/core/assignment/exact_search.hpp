/// The best assignment there is, for problems so small that all can be looked at.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "core/assignment/assignment.hpp"

namespace scheduler {

/// What a task adds to the cost on a worker where it finds this load. More load never costs less,
/// and load changes the prices of tasks that matter equally in the same way.
using price = std::function<std::int64_t(std::size_t task, std::size_t worker, std::int64_t load)>;

/// Whether there are at most 7 tasks, and no more assignments than of 7 to 4 workers with a free
/// slot. With weights or resources the problem is NP-hard, and a decision holds up its reactor.
bool is_small(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers);

/// Branch and bound: replaces `given`, which is possible, by one that places the most importance,
/// and that at the least cost. It stays as it is if it is such a one. Tasks come to their workers
/// `by_ratio`. The problem `is_small`.
void make_optimal(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers,
                  const price& of, assignment& given);

}  // namespace scheduler
