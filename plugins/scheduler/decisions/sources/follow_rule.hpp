/// Decides whether the end of a run starts a job that follows it. It changes no znode.
#pragma once

#include <string>

#include "decisions/nodes/undecided_ends.hpp"

namespace scheduler {

run_end end_of_run(book& with, const std::string& job, const std::string& run);

struct follow_verdict {
  bool starts = false;
  bool is_complete = true;   ///< False if the decision could not afford a search.
  std::string problem = {};  ///< Why the follower does not start, although its rule may be met.
};

follow_verdict judge_follower(book& with, const job_definition& follower, const run_end& end);

/// Whether the follower has had a run for this one.
bool has_followed(book& with, const std::string& follower, const run_end& end);

}  // namespace scheduler
