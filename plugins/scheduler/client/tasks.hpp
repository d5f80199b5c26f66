/// What the commands about tasks need of a deployment with a recipe.scheduler.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "core/task_log.hpp"

namespace troupe::cli {

/// The scheduler refused a call; the text says why.
class call_refused : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// What can be done to a job, a run or a task. Numbers are those of schemas/scheduler.capnp.
enum class task_action : std::uint16_t {
  pause_job,
  resume_job,
  cancel_run,
  rerun,
  pause_task,
  resume_task,
  cancel_task,
  skip_task,
  mark_success,
  set_priority,
  delete_job,
  delete_run,
  pause_all,
  resume_all,
  stop_backfill,
};

/// What a call is about; what it does not need is empty.
struct task_target {
  std::string job, run, task;
};

/// One execution of a job. Times are milliseconds since the Unix epoch, zero: not yet.
struct run_row {
  std::string run;
  std::uint8_t state = 0;  ///< see `run_states`
  std::int64_t due_ms = 0, begun_ms = 0, ended_ms = 0;
  std::uint32_t tasks = 0;
  bool overdue = false;  ///< later than its job promises
  std::string job;
};
/// In the order of their numbers.
inline constexpr const char* run_states[] = {"active", "succeeded", "failed", "cancelled"};

struct run_wish {
  std::string job;  ///< empty: all
  std::optional<std::uint8_t> state;
  std::int64_t from_ms = 0, until_ms = std::numeric_limits<std::int64_t>::max();  ///< they were due
  std::uint32_t limit = 100;
  std::string after;  ///< `run_rows::next` of the page before
};
struct run_rows {
  std::vector<run_row> runs;
  std::string next;  ///< empty: this was the last page
};

struct job_row {
  std::string job, job_set;
  bool failing = false;
  std::int64_t last_run_ms = 0;  ///< The newest fire time that has a run; zero if there is none.
};
struct job_rows {
  std::vector<job_row> jobs;
  std::string next;  ///< Empty on the last page.
};

struct backfill_reply {
  std::uint32_t fire_times = 0;
  std::vector<run_row> existing;
  bool more = false;  ///< The range has further fire times, which the other fields leave out.
};

struct rerun_reply {
  std::uint32_t tasks = 0, revision = 0, newest_revision = 0;
};

struct explained_run {
  struct attempt {
    std::string error, log;
  };
  std::string text;
  std::vector<attempt> attempts;  ///< In the order of `text`. A leader of 0.1.0 sends none.
};

/// Calls to a scheduler. Each waits for its answer.
/// @throws call_refused
/// @throws not_connected if there will be no answer
class task_door {
public:
  /// `job` is what `read_job_file` made. Returns the revision that counts now.
  virtual std::uint32_t define(const std::string& mount, const std::string& job) = 0;

  struct started {
    std::string run;
    bool begun = false;  ///< false: there was a run with this key
  };
  virtual started start(const std::string& mount, const std::string& job, const std::string& key,
                        const std::string& parameters) = 0;
  /// Returns nothing if the leader predates 0.4.0. The backfill starts in either case.
  virtual std::optional<backfill_reply> backfill(const std::string& mount, const std::string& job,
                                                 std::int64_t from_ms, std::int64_t until_ms,
                                                 std::uint32_t at_a_time) = 0;
  /// Throws if `define` would, after the jobs in `pending` are defined. Returns false if the leader
  /// predates 0.4.0 and cannot check.
  virtual bool check(const std::string& mount, const std::string& job,
                     const std::vector<std::string>& pending) = 0;
  /// Returns nothing, and changes nothing, if the leader predates 0.4.0.
  virtual std::optional<rerun_reply> rerun(const std::string& mount, const task_target& on,
                                           bool latest) = 0;
  /// Returns a page of the jobs that the caller may read.
  virtual job_rows jobs(const std::string& mount, const std::string& after) = 0;
  /// Returns how many tasks it was about.
  virtual std::uint32_t control(const std::string& mount, task_action what, const task_target& on,
                                std::int32_t priority) = 0;
  /// The empty name is the pool of all tasks.
  virtual void set_pool(const std::string& mount, const std::string& pool, std::uint32_t limit,
                        bool paused) = 0;
  virtual void delete_pool(const std::string& mount, const std::string& pool) = 0;
  /// What became of a run; without one, how the job stands and which instants became no runs.
  virtual explained_run explain(const std::string& mount, const std::string& job,
                                const std::string& run) = 0;
  virtual run_rows runs(const std::string& mount, const run_wish& wish) = 0;
  /// Attempt 0 is the newest one.
  virtual scheduler::log_page read_log(const std::string& mount, const task_target& task,
                                       std::uint32_t attempt, std::uint64_t offset) = 0;

protected:
  ~task_door() = default;
};

}  // namespace troupe::cli
