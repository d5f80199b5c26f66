/// The znodes of a job's backlog, and the order in which its runs leave.
///
/// A run is one closed znode. All orders are in one `packed_index`, and the job's trigger has the
/// counts. A lane holds the runs of one placement, priority and tenant, oldest first. The lanes
/// of a placement and priority form a ring, in which they take turns (backlog_lanes.hpp).
///
/// A postponed run keeps its own znodes, and has only an entry in the index. When it is due, it is
/// ahead of its lane's other runs. That moves no entry, however many runs come due together. Its
/// lane is always one of the empty placement.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "decisions/nodes/backlog_lanes.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Also returns a run that is deleted, and that the clean-up has yet to remove.
std::optional<backlog_run> stored_in_backlog(book& with, const std::string& job,
                                             const std::string& run);
/// Finds only a run that has not started.
std::optional<backlog_run> find_in_backlog(book& with, const std::string& job,
                                           const std::string& run);

/// For an operation that needs the run's tasks.
void refuse_if_in_backlog(book& with, const std::string& job, const std::string& run);

/// Returns the run's `time` as calendar time.
inline instant date_of(const book& with, const backlog_run& run) {
  return run.is_date ? run.time : run.time + with.clock_offset();
}

/// Returns about what the run counts against quotas and the limits of the tree.
std::size_t size_in_backlog(const backlog_run& run);

/// Gives the run its `sequence`, and stores it.
void add_to_backlog(book& with, const std::string& job, backlog_run run);
void remove_from_backlog(book& with, const std::string& job, const backlog_run& run);
/// Gives a run its own priority. It keeps its state, its time and its `sequence`.
void set_priority_in_backlog(book& with, const std::string& job, backlog_run run,
                             std::int32_t priority);
/// Puts a run in line since the elapsed time `time`, or holds or books it with the date `time`.
void move_in_backlog(book& with, const std::string& job, backlog_run run, backlog_state to,
                     instant time);

/// An entry can outlive its run, or its run's `postponed`, if the run was corrupt or quarantined.
struct postponed_run {
  std::string run, tenant;
  postponement place;
};

/// Stores the entry, and returns its place with the `sequence`.
postponement add_postponed(book& with, const std::string& job, const postponed_run& run);
/// Does nothing if the entry is missing.
void remove_postponed(book& with, const std::string& job, const postponed_run& run);
/// Gives an existing entry another time. It keeps its `sequence`, so a cut-off still covers it.
void move_postponed(book& with, const std::string& job, postponed_run run, instant until);
/// Removes the entry of a run that is postponed, and clears `postponed` in its record.
void end_postponement(book& with, const std::string& job, const std::string& run,
                      run_record& record);
/// Returns the first `limit` postponed runs, of one tenant or of all, by priority and tenant.
std::vector<postponed_run> list_postponed(book& with, const std::string& job, std::size_t limit,
                                          const std::optional<std::string>& tenant = std::nullopt);
/// Returns the elapsed time at which the next lane's postponed runs begin to wait for their turn.
std::optional<instant> next_lane_due(book& with, const std::string& job);
/// Lets that lane take turns, if the time has come. Returns false otherwise.
bool wake_next_lane(book& with, const std::string& job);

using run_in_line = std::variant<backlog_run, postponed_run>;
/// Removes and returns the first run of a lane, and ends that lane's turn.
run_in_line take_from_lane(book& with, const std::string& job, const lane_run& next);
/// Returns the postponed run that has been due for the longest time.
std::optional<postponed_run> oldest_due_run(book& with, const std::string& job);
/// Removes and returns that run, out of turn. There must be one.
postponed_run take_oldest_due(book& with, const std::string& job);

struct start_time {
  std::string run;
  instant at = 0;  ///< Elapsed time.
};
/// Returns the earliest start time of the scheduled runs.
std::optional<start_time> next_start_time(book& with, const std::string& job);
/// Returns the held run with the earliest start date from `from` on.
std::optional<backlog_run> first_held_run(book& with, const std::string& job, instant from,
                                          std::uint64_t from_sequence = 0);

struct backlog_page {
  std::vector<backlog_run> runs;
  std::string next;  ///< Empty on the last page.
};
/// Lists the runs in line by priority and tenant, then the held and the scheduled ones. `after` is
/// empty, or the `next` of the previous page. The held and scheduled runs have no order by tenant,
/// so a page of one `tenant` may have fewer runs although it is not the last.
backlog_page list_backlog(book& with, const std::string& job, const std::string& after,
                          std::size_t limit, const std::optional<std::string>& tenant);

std::uint32_t runs_of_tenant(book& with, const std::string& job, const std::string& tenant);
/// Returns up to `limit` runs: the tenant's deleted ones that have a `booked_of_tenant`, and then
/// the first of its lanes.
std::vector<run_in_line> first_runs_of_tenant(book& with, const std::string& job,
                                              const std::string& tenant, std::size_t limit);

struct stored_runs {
  std::vector<run_in_line> runs;
  std::string next;  ///< Empty on the last page.
};
/// Reads the runs of all states, also the deleted ones. `from` is empty, or the last page's `next`.
stored_runs read_stored_runs(book& with, const std::string& job, const std::string& from,
                             std::size_t limit);

struct backlog_status {
  std::uint32_t in_line = 0, scheduled = 0, held = 0;
  instant oldest = 0;  ///< The date since which the oldest run in line has waited.
  std::vector<std::pair<std::string, std::uint32_t>> tenants = {};  ///< The largest, with sizes.
  /// The runs that were in line at a restore; 0 once that is an hour ago, and all have left.
  std::uint32_t restored = 0;
  bool has_restored_runs = false;  ///< Some of those runs are still in line.
  std::uint32_t postponed = 0;
  instant postponed_due = 0;  ///< The date at which the first of them is or was due.
  /// Deleted runs that are still stored. Meanwhile, only the sum of the other counts is exact.
  std::uint32_t deleting = 0;

  [[nodiscard]] std::uint32_t size() const noexcept { return in_line + scheduled + held; }
  [[nodiscard]] std::uint32_t total() const noexcept { return size() + postponed; }
};
backlog_status status_of_backlog(book& with, const std::string& job);
/// Returns "largest tenants: acme (900), beta (3)", or nothing if no run names a tenant.
std::string largest_tenants_text(const backlog_status& status);

/// Deletes about `allowance` znodes of a deleted job's backlog without reading them, and subtracts
/// their number. Returns true if more remain.
bool delete_backlog(book& with, const std::string& job, std::size_t& allowance);

}  // namespace scheduler
