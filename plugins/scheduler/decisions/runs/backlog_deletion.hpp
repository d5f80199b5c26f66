/// Deletes the runs in a job's backlog, or those of one tenant.
///
/// The call stores a cut-off (backlog_cutoffs.hpp), so it takes effect at once. The job's timer
/// then removes the runs that a cut-off covers: first from a tenant's own lanes, and the rest in a
/// walk of the backlog's index.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Deletes the runs of `tenant`, or without one, all runs. Returns their number.
std::uint32_t delete_backlog_runs(book& with, const std::string& job,
                                  const std::optional<std::string>& tenant);

/// Removes as many deleted runs as the decision's budget allows.
void continue_backlog_deletion(book& with, const std::string& job);

/// Removes the run at once if it is deleted and still stored, and holds it if a restore's cut-off
/// covers it. Call it before any change by name.
void remove_if_cut_off(book& with, const std::string& job, const std::string& run);

/// For a run that has just been taken from the backlog, with `deletion` as it was before that.
/// Returns true if the run was deleted, and removes what is left of it.
bool discard_if_cut_off(book& with, const std::string& job, const backlog_deletion& deletion,
                        const run_in_line& taken);

}  // namespace scheduler
