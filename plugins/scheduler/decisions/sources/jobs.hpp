/// Jobs, and the runs that their triggers and people begin.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decisions/nodes/book.hpp"
#include "decisions/runs/admitting.hpp"

namespace scheduler {

/// So many can still be listed by a decision that does something else, too.
inline constexpr std::size_t most_jobs = 15'000;
/// Definitions of a job: those that its runs have, and some of the former ones. Then it gets no
/// other, until some are gone.
inline constexpr std::size_t most_definitions = 4'000;

/// Refuses what `check_new_job` refuses, a schedule or zone that is not understood, and what does
/// not fit the mount or its other jobs. Changes nothing.
/// @param pending jobs that the caller is going to define first
void check_definition(book& with, const job_definition& job,
                      const std::vector<std::string>& pending,
                      const troupe::identities& caller = {});

/// Defines a job, or gives it a new definition; runs that are active keep theirs. The same
/// again changes nothing. Another schedule counts from now on. Returns the revision. Refuses what
/// `check_definition` refuses.
std::uint32_t define_job(book& with, const job_definition& job,
                         const troupe::identities& caller = {});

/// A call's request for one run.
struct run_request {
  std::string job;
  run_inputs inputs;
  bool now = false;        ///< The run does not wait its turn, even if it exists already.
  duration delay = 0;      ///< The run starts no earlier than this elapsed time,
  instant start_at = 0;    ///< or than this date. At most one of them is set.
  bool from_task = false;  ///< A task of the job starts the run. Unless runs overlap, it is `now`.
};

/// Returns the run's name, and whether this start, in any of its attempts, began it.
struct run_reply {
  std::string run;
  bool begun = false;
  bool reused_key = false;    ///< An earlier run had the key.
  bool used_default = false;  ///< The new run has the job's parameters, which are not empty.
  bool is_certain = true;     ///< False if the key's run has no start id to compare with.
};
/// From level 9, refuses with `key_taken` if the key's run was cancelled or has other parameters.
run_reply request_run(book& with, const run_request& request);
/// For one of several consecutive requests of a job, which share `offers`.
run_reply request_run(book& with, const run_request& request, manual_offers& offers);
/// Returns the reply to a start that has taken effect, if a run holds its key. Changes nothing.
std::optional<run_reply> recall_start(book& with, const run_request& request);

/// Marks a job as deleted: it begins nothing any more, and what is left of it goes with
/// `delete_some`. Refuses while others follow it. The job's records may be corrupt.
/// Returns the number of runs in its backlog.
std::uint32_t delete_job(book& with, const std::string& job);

/// Refuses a tenant that no run can have.
void check_tenant(std::string_view tenant);
/// Refuses a priority outside 0 to 9.
void check_priority(std::int32_t priority);

}  // namespace scheduler
