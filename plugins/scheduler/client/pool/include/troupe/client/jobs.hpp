/// Handles for the scheduler's jobs and runs (docs/recipes/submitting-work.md). Link
/// `Troupe::job_client`. Handles are cheap to copy, threads may share them, and their calls block.
/// A `stop` ends a call with `fault::cancelled`, and does not stop a run.
#pragma once

#include <chrono>
#include <cstdint>
#include <format>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/client/blocking_client.hpp>
#include <troupe/client/request.hpp>
#include <troupe/client/task_context.hpp>
#include <troupe/recipes/scheduler.hpp>

namespace troupe::tasks {

namespace detail {
struct job_client_state;
}  // namespace detail

/// The errors of a run's handle, for `call_error::is`. A missing run gives `fault::no_node`.
enum class run_error : std::uint8_t {
  timed_out,   ///< The wait has ended. The run continues.
  run_failed,  ///< The message has the failed task and its error.
  run_cancelled,
  /// The task was skipped or is fanned out, the run has several final tasks, or it has moved to
  /// the history.
  no_result,
  task_cancelled,  ///< The task whose handler waits was stopped. The run continues.
};
std::string_view name_of(run_error error) noexcept;
/// Whether `start` has failed because the job and its backlog are full. Like the error of a quota,
/// that is a `fault::quota_exceeded`.
[[nodiscard]] bool is_job_full(const call_error& error) noexcept;

struct define_options {
  milliseconds timeout{0};  ///< Of each attempt. Zero: none.
  std::uint32_t max_attempts = 3;
  std::uint32_t max_active = 3'000;
  std::uint32_t backlog = 100'000;  ///< How many runs may wait beyond `max_active`.
  /// Bounds the pause before the first retry. Each retry doubles the bound, up to `max_backoff`.
  milliseconds backoff{1'000};
  std::optional<milliseconds> max_backoff = {};  ///< Default: one minute, or a larger `backoff`.
  std::string pool = {};     ///< The task counts against the limit that `troupe tasks pool` sets.
  bool unique_keys = false;  ///< A key starts no second run for 30 days.
  std::optional<failure_action> on_failure = {};  ///< Where a failed run is announced.
  /// How many runs each tenant can have active. Its other runs wait in the backlog. Zero: no limit.
  std::uint32_t tenant_limit = 0;
};

struct start_options {
  std::optional<std::string> parameters = {};  ///< Default: those of the job.
  /// Any text of up to 256 bytes. If it has a run already, `start` returns that run unchanged. It
  /// fails with `fault::key_taken` if that run has other parameters or was cancelled; `run(key)`
  /// is then its handle. Default: a random key.
  std::string key = {};
  /// From 0 to 9, highest first. It replaces the priorities of the run's tasks.
  std::optional<std::int32_t> priority = {};
  /// Ignores the job's `overlap`, and below `max_active` its backlog. A task that waits for its own
  /// job needs this, unless `overlap` is `allow`.
  bool now = false;
  std::string tenant = {};  ///< In the job's backlog, the runs of different tenants take turns.
  /// The run starts no earlier than after `delay`, or at `start_at`. Set at most one of them.
  milliseconds delay{0};
  std::optional<std::chrono::system_clock::time_point> start_at = {};
  /// Limits the call itself. Default: `start` waits for a connection for the session timeout, and
  /// repeats an unanswered request once.
  std::optional<milliseconds> timeout = {};
  std::vector<std::string> labels = {};  ///< Only a worker that has all of them gets the run.
  /// From 0 to 10,000 for each label of a worker. They replace the costs of the run's tasks, and
  /// other workers cost 10,000.
  std::map<std::string, std::int64_t> costs = {};
  /// For this time after it is due, the run waits for a worker of the lowest cost.
  milliseconds patience{0};
};

struct result_options {
  std::string task = {};  ///< Default: the only final task.
  milliseconds timeout = wait_forever;
  /// In the handler of a pool's task, pass `work.context`. The task's cancellation then ends the
  /// wait, a run of the task's own job leaves the backlog at once, and the scheduler reports it if
  /// all slots wait for runs that need a slot.
  task_context caller = {};
};

struct run_status {
  tasks::state state = tasks::state::active;
  std::string waiting = {};   ///< Why an active run executes no task.
  std::string progress = {};  ///< The last progress of its executing task.
};

class run_handle {
public:
  [[nodiscard]] const std::string& job() const noexcept { return job_; }
  [[nodiscard]] const std::string& key() const noexcept { return key_; }
  /// The run's name for workers and for the request structs.
  [[nodiscard]] std::string name() const;
  /// Whether the `start` that returned this handle has created the run.
  [[nodiscard]] bool is_new() const noexcept { return is_new_; }
  /// Reads the run's current state, without waiting for its end.
  [[nodiscard]] call_result<run_status> status(const std::stop_token& stop = {}) const;

  /// Waits for the run's end, also through outages. The result is never `state::active`.
  [[nodiscard]] call_result<state> wait(milliseconds timeout = wait_forever,
                                        const std::stop_token& stop = {}) const;
  /// The same in the handler of a pool's task; see `result_options::caller`.
  [[nodiscard]] call_result<state> wait(milliseconds timeout, const task_context& caller) const;
  /// Waits as `wait` does, and returns a task's result. A failed or cancelled run gives an error,
  /// unless the named task has succeeded. A cut or masked result gives `fault::incomplete_result`.
  [[nodiscard]] call_result<std::string> result(const result_options& options = {},
                                                const std::stop_token& stop = {}) const;
  /// Like `result`, but returns one result for each item of a fanned-out task, in order. An item
  /// that was skipped or marked as succeeded has an empty result.
  [[nodiscard]] call_result<std::vector<std::string>>
  results(const result_options& options = {}, const std::stop_token& stop = {}) const;
  /// Cancels the run, unless it has ended. `wait` returns once its tasks have stopped.
  [[nodiscard]] call_result<void> request_cancel(const std::stop_token& stop = {}) const;
  /// Gives a run that waits or executes another priority, from 0 to 9, highest first. A waiting run
  /// keeps its age. A run that has ended gives `fault::no_node`.
  [[nodiscard]] call_result<void> change_priority(std::int32_t priority,
                                                  const std::stop_token& stop = {}) const;
  /// Deletes the run with its results, and stops its tasks. Its key can then start a run.
  [[nodiscard]] call_result<void> erase(const std::stop_token& stop = {}) const;

private:
  friend class job_handle;
  friend struct run_list;
  run_handle(std::shared_ptr<detail::job_client_state> client, std::string job_name,
             std::string run_key)
      : client_(std::move(client)), job_(std::move(job_name)), key_(std::move(run_key)) {}

  std::shared_ptr<detail::job_client_state> client_;
  std::string job_, key_;
  bool is_new_ = false;
};

/// The runs of `job_handle::start_many`, or any other runs.
struct run_list : std::vector<run_handle> {
  /// Waits for all runs, and returns what `run_handle::result` would return for each, in order.
  /// One call reads up to 250 results. The runs share the timeout.
  [[nodiscard]] std::vector<call_result<std::string>>
  results(const result_options& options = {}, const std::stop_token& stop = {}) const;
};

/// The error of `job_handle::start_many`.
struct start_many_error : call_error {
  std::vector<run_handle> started = {};   ///< The runs of the first inputs, which have started.
  std::vector<run_handle> in_doubt = {};  ///< The runs of the next inputs, which may have started.
};

/// The handles that come from one client share a session of their own, and replace it when it is
/// lost. So they keep working when the client is lost, closed or destroyed.
class job_handle {
public:
  /// Sends no request. Without `mount`, the first call finds the scheduler.
  job_handle(const blocking_client& origin, std::string name, const std::string& mount = {});

  /// Defines the job with the one task `main`, and returns this handle. It is safe to repeat, and
  /// replaces only a definition that `define` has made.
  [[nodiscard]] call_result<job_handle> define(const define_options& options = {},
                                               const std::stop_token& stop = {}) const;
  /// After `fault::connection_lost` the run may have started, unless the message says that the
  /// request was not sent; start it again with the same key.
  [[nodiscard]] call_result<run_handle> start(const start_options& options = {},
                                              const std::stop_token& stop = {}) const;
  /// Starts a run for each input as `start` does, but in few calls. It keeps their order. An
  /// invalid input starts no run. Each call has the `timeout` of its first input.
  [[nodiscard]] troupe::result<run_list, start_many_error>
  start_many(const std::vector<start_options>& inputs, const std::stop_token& stop = {}) const;
  /// Returns the handle of the run that was started with `key`. Sends no request.
  [[nodiscard]] run_handle run(std::string key) const { return {client_, name_, std::move(key)}; }

private:
  std::shared_ptr<detail::job_client_state> client_;
  std::string name_;
};

}  // namespace troupe::tasks

template <>
struct std::formatter<troupe::tasks::start_many_error> : troupe::to_string_formatter {};
