/// How jobs and runs are deleted.
#pragma once

#include <cstddef>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Removes at most `most` nodes of a job that is marked, or one larger run, or a part of one with
/// thousands of tasks. True if there is more.
bool delete_some(book& with, const std::string& job, std::size_t most);

/// Removes a run, or what the history has of it, whatever its tasks do: workers that have some hear
/// that these are not theirs. Also what cannot be read. Refuses if there is none. A large run gets
/// a bulk record (bulk.hpp), and `continue_deleting_run` removes the rest.
void delete_run(book& with, const std::string& job, const std::string& run);

/// Removes the next batch of a run's tasks, and the run after the last. Returns true if more
/// remains.
bool continue_deleting_run(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
