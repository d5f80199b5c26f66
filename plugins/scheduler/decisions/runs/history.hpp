/// What is kept of runs that are over.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "decisions/archive/archive.hpp"
#include "decisions/archive/eviction.hpp"
#include "decisions/archive/surplus.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// A compaction applies the limits of age, measures what is left, and then enforces the budget of
/// bytes (eviction.hpp).
enum class compact_phase : std::uint8_t { by_age, measure, evict };

/// Which runs the phase `by_age` visits.
enum class run_walk : std::uint8_t {
  undecided,
  by_name,       ///< All, because the job's `run_order` is incomplete. The walk completes it.
  all_by_start,  ///< All, to find the bulk operations and the definitions that are in use.
  old_by_start,  ///< Only those that began before `keep_runs`, and are not `settled_runs`.
  done,
};

/// How far somebody has got who compacts a job.
struct compact_place {
  std::string run = {};                 ///< The last name or entry that was visited.
  std::uint32_t newest = 0;             ///< the job's definition when this began
  std::set<std::uint32_t> needed = {};  ///< definitions of the runs that were looked at, and stay
  bool knows_all = true;                ///< every run could be read
  run_walk walk = run_walk::undecided;
  compact_phase phase = compact_phase::by_age;
};

struct compact_reply {
  std::size_t compacted = 0;  ///< runs
  std::size_t forgotten = 0;  ///< outcomes of days that are no longer kept, and definitions
  bool more = false;
  compact_place next;
  std::vector<std::string> bulk_runs;  ///< Runs with an unfinished bulk operation.
};

/// Definitions that stay, the newest ones, because the history may name them.
inline constexpr std::size_t most_definitions_kept = 100;

/// Replaces runs that ended before `before` by their outcomes, history/<job>/<day>/<run>: text of
/// one line for the run and one for each task, with attempts, times, workers and reasons. Looks at
/// some of the runs after `from`.
/// Once nothing is to be replaced, forgets days that the job does not keep, and then definitions
/// that no run has and that were replaced before those days. All this in about `most` accesses,
/// beside the names of definitions. A run goes as a whole, unless it has thousands of tasks.
/// `before` is elapsed time.
///
/// Unless `keep_failed` is 0, a failed run is retained for that long after its end, and the job's
/// newest finished run until another one finishes. Logs go with their entries in the history.
/// A quarantined job continues only a deletion.
compact_reply compact(book& with, const std::string& job, instant before, std::size_t most,
                      const compact_place& from = {}, duration keep_failed = 0);

}  // namespace scheduler
