/// What plain ZooKeeper clients read and write: text that any language can handle.
///
/// Lines of `key: value`, an empty line, and then bytes. Unknown keys are ignored, so that newer
/// clients and servers may say more.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

#include "core/runs/job.hpp"
#include "core/runs/names.hpp"
#include "core/znodes/worker_record.hpp"

namespace scheduler {

/// What a worker is told: inbox/<worker>/<assignment>.
struct assignment_text {
  task_name task;
  std::uint32_t attempt = 0;
  std::uint64_t fence = 0;
  bool cancelled = false;  ///< it should give the task up, and say so
  timeouts limits;
  std::string payload;  ///< of the task's definition
  std::string item;     ///< of one of many
  variables env = {};   ///< No name contains `=`, and no name or value contains a zero byte.
  std::vector<std::string> secrets = {};  ///< Only names; the worker has the values.
  std::string fire_time = {};             ///< RFC 3339, in the job's zone. Empty before 0.4.0.
  std::string date = {};                  ///< The date of `fire_time`, as YYYY-MM-DD.
  bool is_brief = false;  ///< A poll has only named the attempt. This is never stored.
  bool operator==(const assignment_text&) const = default;
};
std::string write_assignment(const assignment_text& what);
troupe::result<assignment_text> read_assignment(std::string_view text);

/// What a worker says: inbox/<worker>/<assignment>/report.
struct report_text {
  enum class what : std::uint8_t { running, succeeded, failed, cancelled };
  what state = what::running;
  std::uint32_t attempt = 0;
  std::uint64_t fence = 0;
  std::string error_class;         ///< of failed
  std::string body;                ///< result, error message or progress
  std::vector<std::string> items;  ///< of succeeded, for the task that is one for each
  std::string log = {};  ///< where the worker keeps its log of this attempt, if it says so
  bool retry = true;     ///< False for a failure that another attempt would repeat.
  std::string note = {};  ///< What the worker has changed or ended, for `explain`.
  duration retry_after = -1;  ///< Of failed: from 0 on, the task is repeated without an attempt.
  bool operator==(const report_text&) const = default;
};
std::string write_report(const report_text& what);
troupe::result<report_text> read_report(std::string_view text);

/// The values of `worker_record::features`.
inline constexpr std::string_view env_feature = "env", secrets_feature = "secrets";
inline constexpr std::string_view masking_feature = "masking", processes_feature = "processes";
inline constexpr std::string_view next_task_feature = "next-task";
inline constexpr std::string_view brief_polls_feature = "brief-polls";

/// Whether `text` is a job's name, or the start of one followed by `*`.
bool is_job_pattern(std::string_view text) noexcept;

/// What a worker is: workers/<worker>. Resources are keys that begin with "resource-".
std::string write_worker(const worker_record& what);
troupe::result<worker_record> read_worker(std::string_view text);
/// Whether `text` is a valid record of a worker that names no jobs, and is no shell.
bool lacks_jobs(std::string_view text);
/// Completes "The worker w1" if the worker has hung handlers or is stalled. Otherwise it is empty.
std::string hang_problem(const worker_record& worker, bool is_stalled);
/// Adds the hash of a `register` call's `takeover_key` to a worker's record.
std::string with_takeover_hash(std::string_view record, std::string_view hash);
/// Returns that hash, or "" if the record has none.
std::string takeover_hash_of(std::string_view record);
/// Returns the keys that `read_worker` ignores, so that a misspelled one can be shown.
std::vector<std::string> unknown_worker_keys(std::string_view text);

}  // namespace scheduler
