/// Finds the jobs whose tasks no worker could take, even if all workers were idle.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The reason for each job.
using unmatched_jobs = std::map<std::string, std::string>;

/// `classes` are paths in the ready index. Paused jobs do not count.
unmatched_jobs find_unmatched_jobs(book& with, const std::vector<std::string>& classes);

}  // namespace scheduler
