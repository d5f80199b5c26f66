/// Jobs, and the runs that their triggers and people begin.
#pragma once

#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Makes what a namespace consists of, where it is missing.
void make_folders(book& with);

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

/// What somebody starts by hand.
struct run_request {
  std::string job;
  /// Equal keys are one run, as long as that is remembered: who asks again gets the same one.
  std::string key;
  std::string parameters;  ///< kept beside the tasks
  bool now = false;        ///< The run does not wait its turn, even if it exists already.
  std::string user = {};
};
/// At most this many bytes.
inline constexpr std::size_t most_parameters = 64 * 1024;

/// Returns the run's name, and whether this began it.
struct run_reply {
  std::string run;
  bool begun = false;
  bool reused_key = false;  ///< An earlier run had the key.
};
run_reply request_run(book& with, const run_request& request);

/// The tasks of a run, in the order of their names.
std::vector<task_name> tasks_of(book& with, const std::string& job, const std::string& run);

/// The record of a job's trigger, and the newest definition. Both refuse if there is no such job.
trigger_record& trigger_of(book& with, const std::string& job);
const job_definition& newest_definition(book& with, const std::string& job);

/// For a task that is about to be forgotten: the tasks of new runs begin with its fence, or a
/// higher one.
void keep_fence(book& with, const std::string& job, const task_record& task);
/// The same for a job that is about to be forgotten, and for the jobs that are defined after it.
void bequeath_fence(book& with, const std::string& job);

/// One decision begins runs with so many tasks together, or a single larger one: what more there
/// is has to wait for the next. So it has if the decision has copied much.
inline constexpr std::size_t most_tasks_begun = 1000;
/// Runs of a job that are not in the history. Then it begins no more, until some are.
inline constexpr std::size_t most_runs_of_job = 8'000;
bool is_full(book& with, const std::string& job);
/// Refuses the decision if a hard quota of the job is full. `is_full` then holds too.
void require_quota(book& with, const std::string& job);

}  // namespace scheduler
