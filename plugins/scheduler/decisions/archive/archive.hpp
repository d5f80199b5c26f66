/// The history's znodes, history/<job>/<day>/<run>, and what they prove about earlier runs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "decisions/archive/outcome.hpp"

namespace scheduler {

struct archived_run {
  std::string run, path;
  troupe::tree_view::node_facts node;
  run_facts summary = {};  ///< Its state is `active` if the data is corrupt.
};

std::optional<archived_run> read_archived(book& with, const std::string& folder,
                                          const std::string& run);

/// The days on which a run may have ended. 0: no bound.
struct archive_days {
  instant since = 0, until = 0;
};

/// Returns the newest run of this name in the history. Adds its cost to the budget.
std::optional<archived_run> find_archived(book& with, const std::string& job,
                                          const std::string& run, archive_days days = {});
void remove_archived(book& with, const std::string& job, const archived_run& archived);
/// Whether this decision can afford another search.
bool may_look_back(const book& with);

/// Returns up to `limit` folders of the job's history whose names sort before `end`, the last one
/// first. A busy job can have more folders than a decision may list. Adds its cost to `accesses`:
/// a few thousand at most, for a `limit` of about a hundred.
std::vector<std::string> archive_folders_before(book& with, const std::string& job,
                                                const std::string& end, std::size_t limit,
                                                std::size_t& accesses);

/// The end of a finished run, in elapsed time.
instant elapsed_end(book& with, const std::string& job, const std::string& run);
/// Replaces a finished run by its outcome.
void archive_run(book& with, const std::string& job, const std::string& run, instant key_until = 0);
/// Removes a child of a finished run.
void remove_finished_task(book& with, const task_name& name);

/// Returns the run that occupies this name, or null. A retained run counts as history, so it
/// occupies its key only under `unique_keys`, or from level 9 if it has failed.
const run_record* current_run(book& with, const std::string& job, const std::string& run);
/// Whether a run in the history still occupies its key.
bool holds_key(book& with, const std::string& job, const archived_run& archived);
/// Returns such a run. Searches only if the job can have one.
std::optional<archived_run> archived_key_holder(book& with, const std::string& job,
                                                const std::string& run);
/// Whether a run occupies this name, also from the history.
bool is_name_taken(book& with, const std::string& job, const std::string& run);
/// Moves a retained run into the history, if it has this name and does not occupy it.
void vacate_key(book& with, const std::string& job, const std::string& run);

/// The job's watermarks. All are 0 if nothing was evicted.
eviction_record evictions_of(book& with, const std::string& job);
void store_evictions(book& with, const std::string& job, const eviction_record& record);

}  // namespace scheduler
