/// The runs of other jobs that a job has yet to follow, in the order of their ends.
#pragma once

#include <cstddef>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The job's trigger record lists the first runs. Further ones have znodes, which exist only while
/// that list is full.
inline constexpr std::size_t max_listed_followed = 1'000;

bool has_followed_run(book& with, const std::string& job, const std::string& run);

/// Adds a run that is not waiting yet. Returns false if the list is full, and either `backlog` runs
/// wait or there is no room.
bool push_followed_run(book& with, const std::string& job, const std::string& run);

/// Removes the first run.
void pop_followed_run(book& with, const std::string& job);

}  // namespace scheduler
