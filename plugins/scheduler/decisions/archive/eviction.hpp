/// Keeps the past, which is finished runs, history and logs, within its budget of bytes.
///
/// The past may take four fifths of the room that other data leaves in the tree, in the mount and
/// in a job's quota. The rest stays free, because other clients' writes cannot wait for an
/// eviction. Among the jobs that share a limit, those with a surplus (surplus.hpp) give way first,
/// and of those, the one with the largest past.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "decisions/archive/past_size.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// A client that waits for a run has this long to read its results.
inline constexpr duration result_grace = 5'000;
/// For so long, a failed run keeps its tasks while there is room.
inline constexpr duration repair_window = 7 * duration{86'400'000};

/// Evicts until the budget holds beside `bytes` more of the job. Returns true if the decision can
/// afford no further eviction, and another one has to continue.
bool enforce_budget(book& with, const std::string& job, std::size_t bytes = 0);

/// The same for a new run, to which the job's newest finished run and the logs of its active runs
/// give way too. Evicts nothing for a large run that would not fit even then.
bool evict_for_run(book& with, const std::string& job, std::size_t bytes);

/// Whether this decision has done little enough to begin a batch.
bool can_afford_eviction(const book& with);

/// Adds a run that has just ended to the estimates.
void note_finished_run(book& with, const std::string& job, const std::string& run);
/// Renews the estimate of the job's past, from samples.
void measure_past(book& with, const std::string& job);
/// For a deleted job.
void forget_past(book& with, const std::string& job);

/// Whether `enforce_budget` has work to do. Reads no znode.
bool is_over_budget(book& with, const std::string& job);
/// Returns the jobs that have to give way, at most once a second. Reads no znode.
std::vector<std::string> jobs_over_budget(book& with);

/// Whether the job's retention was cut short within the last hour, or that of a failed run within
/// the last day.
bool is_retention_cut_short(book& with, const std::string& job);
/// Counts the failed runs that were evicted within their `repair_window`. The count ends one such
/// window after the last of these evictions.
std::uint32_t evicted_failures(book& with, const std::string& job);

}  // namespace scheduler
