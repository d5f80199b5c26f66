/// Finds the jobs whose tasks no worker takes.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The jobs that no worker could serve even if it were idle, each with the reason.
using unmatched_jobs = std::map<std::string, std::string>;

/// `classes` are paths in the ready index. Paused jobs do not count.
unmatched_jobs find_unmatched_jobs(book& with, const std::vector<std::string>& classes);

struct blocked_head {
  std::string entry, job, obstacle;
};

/// Describes `queue_age::old_heads`. Paused jobs do not count.
std::vector<blocked_head> find_blocked_heads(book& with,
                                             const std::map<std::string, std::string>& old_heads);

}  // namespace scheduler
