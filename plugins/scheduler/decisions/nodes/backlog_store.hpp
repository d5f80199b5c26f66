/// The znodes of a job's backlog, and the order in which its runs leave.
///
/// A run is one closed znode. All orders are in one `packed_index`, and the job's trigger has the
/// counts. A lane holds the runs of one priority and tenant, oldest first. The lanes of a priority
/// form a ring, in which they take turns.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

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
/// Puts a run in line since the elapsed time `time`, or holds it with the start date `time`.
void move_in_backlog(book& with, const std::string& job, backlog_run run, backlog_state to,
                     instant time);

/// Removes and returns the run whose turn it is. The line must not be empty.
backlog_run take_next_in_line(book& with, const std::string& job);
/// Notes the turn of a run that starts without having been in line.
void note_turn(book& with, const std::string& job, std::int32_t rank, const std::string& tenant);

struct start_time {
  std::string run;
  instant at = 0;  ///< Elapsed time.
};
/// Returns the earliest start time of the scheduled runs.
std::optional<start_time> next_start_time(book& with, const std::string& job);
/// Returns the held run with the earliest start date from `from` on.
std::optional<backlog_run> first_held_run(book& with, const std::string& job, instant from);

struct backlog_page {
  std::vector<backlog_run> runs;
  std::string next;  ///< Empty on the last page.
};
/// Lists the runs in line by priority and tenant, then the held and the scheduled ones. `after` is
/// empty, or the `next` of the previous page.
backlog_page list_backlog(book& with, const std::string& job, const std::string& after,
                          std::size_t limit);

struct backlog_status {
  std::uint32_t in_line = 0, scheduled = 0, held = 0;
  instant oldest = 0;  ///< The date since which the oldest run in line has waited.
  std::vector<std::pair<std::string, std::uint32_t>> tenants = {};  ///< The largest, with sizes.
  /// The runs that were in line at a restore; 0 once that is an hour ago, and all have left.
  std::uint32_t restored = 0;
  bool has_restored_runs = false;  ///< Some of those runs are still in line.

  [[nodiscard]] std::uint32_t size() const noexcept { return in_line + scheduled + held; }
};
backlog_status status_of_backlog(book& with, const std::string& job);
/// Returns "largest tenants: acme (900), beta (3)", or nothing if no run names a tenant.
std::string largest_tenants_text(const backlog_status& status);

/// Deletes about `allowance` znodes of a deleted job's backlog without reading them, and subtracts
/// their number. Returns true if more remain.
bool delete_backlog(book& with, const std::string& job, std::size_t& allowance);

}  // namespace scheduler
