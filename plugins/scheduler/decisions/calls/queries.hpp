/// What people ask about runs.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "decisions/archive/outcome.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

struct run_query {
  std::string job;  ///< empty: all
  std::optional<run_state> state;
  instant from = 0, until = std::numeric_limits<instant>::max();  ///< of what they stand for
  std::size_t limit = 100;
  std::string after;  ///< `run_page::next` of the page before
  troupe::identities caller = {};  ///< The list omits the jobs that it may not read.
  bool skip_history = false;
  bool backlog = false;  ///< Lists the runs in the job's backlog instead.
  bool newest_first = false;  ///< It needs a job.
  std::optional<std::string> tenant = {};  ///< Only for `backlog`. Empty means "without a tenant".
};

struct run_page {
  std::vector<run_facts> runs;
  std::string next;  ///< where the next page begins; empty: this was the last one
};

/// Runs that are still there, in the order of their names, then the history, newest day first; job
/// by job. One page looks at some thousand nodes, so it may have fewer runs than wanted, and not be
/// the last. With `newest_first`, the runs outside the history and those of each of its folders are
/// in the order of their starts.
run_page list_runs(book& with, const run_query& query);

/// Reads the run `name` in a job's folder of runs, or in a folder of its history. Returns nothing
/// if it is missing or corrupt.
std::optional<run_facts> read_run(book& with, const std::string& folder, const std::string& name,
                                  bool archived);

/// Returns up to `count` runs of a job, from the history too, with the latest start first. Adds the
/// number of znodes that it reads to `accesses`: about 16,000 at most.
std::vector<run_facts> newest_runs(book& with, const std::string& job, std::size_t count,
                                   std::size_t& accesses);

/// Whether this session is the first one to ask for this slot, or a later one, of what is called
/// `name`; and the newest slot that somebody has.
struct once_reply {
  bool mine = false;
  std::int64_t newest = 0;
};
/// So many names there are at most.
inline constexpr std::size_t most_once = 4096;
once_reply run_once(book& with, const std::string& name, std::int64_t slot,
                    troupe::session_id session, const troupe::identities& caller = {});

}  // namespace scheduler
