/// The different placements of a backlog's unstarted runs. Each has a count in the index, and a
/// znode with its content. The empty placement has neither.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "decisions/nodes/backlog_keys.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Counts one more run. Refuses with `JobFull` if its placement would exceed `max_placements`.
void add_placement(book& with, const std::string& job, const run_placement& placement);
void remove_placement(book& with, const std::string& job, const run_placement& placement);

/// Returns the ids in ascending order, always with the empty placement.
std::vector<backlog_keys::placement_id> waiting_placements(book& with, const std::string& job);
run_placement stored_placement(book& with, const std::string& job, backlog_keys::placement_id id);

/// Returns about the bytes that the placement adds to a run's record.
std::size_t size_of_placement(const run_placement& placement);

}  // namespace scheduler
