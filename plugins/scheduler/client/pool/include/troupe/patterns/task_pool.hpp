/// A pool of actors that runs the scheduler's tasks (docs/use/cpp-client.md). Link
/// `Troupe::task_pool`.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <caf/actor.hpp>
#include <caf/fwd.hpp>

#include <troupe/client/task_context.hpp>
#include <troupe/embed/detail/typed_factory.hpp>
#include <troupe/embed/session.hpp>
#include <troupe/recipes/scheduler.hpp>

namespace troupe::tasks {

struct pool_options {
  std::string worker =
      {};  ///< The name under which the pool registers. One process has it at a time.
  std::uint32_t size = 1;  ///< The maximum number of actors, and the worker's slots.
  std::int64_t load = 0;   ///< The process's load from other work.
  std::vector<std::string> labels = {};
  std::vector<amount> resources = {};
  /// With the job's `worker_grace`, bounds the time for which a dead process keeps its tasks.
  /// Default: that of the endpoint.
  std::optional<milliseconds> session_timeout = {};
  milliseconds stop_timeout{30'000};   ///< Actors that outlast a request to stop are then killed.
  std::string mount = {};              ///< Default: /troupe/tasks.
  std::vector<std::string> jobs = {};  ///< Required. A name may end in `*`, which alone is all.
  /// Has one file for each secret. Without it, the pool gets no task that needs a secret.
  std::string secrets_dir = {};
  /// Is called every second in a thread of its own, and replaces `load`. While it throws or hangs,
  /// the last load stays. The actor system waits for a running call before it ends.
  std::function<std::int64_t()> load_function = {};
};

/// The request to an actor of the pool: one attempt of a task.
struct work {
  std::string job, run, task;
  std::uint32_t attempt = 0;
  std::uint64_t fence = 0;  ///< The fencing token of this attempt.
  std::string payload;
  std::string item;        ///< Of one task of a fan-out.
  std::string parameters;  ///< Of the run.
  /// Adds text to the attempt's log, for `troupe tasks logs`. Any thread may call it until the
  /// actor answers; it never waits for the network.
  std::function<void(std::string_view text)> log = [](std::string_view) {};
  std::map<std::string, std::string> env = {};  ///< The job's and the task's variables.
  /// The values of the secrets, by name. The pool masks them in the log and in the answer.
  std::map<std::string, std::string> secrets = {};
  std::string fire_time = {};         ///< The run's fire time in the job's zone, in RFC 3339 form.
  std::string date = {};              ///< The date of `fire_time`, as YYYY-MM-DD.
  std::string key = {}, tenant = {};  ///< Those that the run was started with, if any.
  /// Sets the progress that `run_handle::status` shows, within a few seconds. Any thread may call
  /// it; it never waits for the network.
  std::function<void(std::string_view text)> progress = [](std::string_view) {};
  /// For the handler's waits for other runs. A blocking handler can also check its `stop`.
  task_context context = {};
};

/// The actor's answer. A `caf::error`, or the actor's end, is a failure of the class "actor".
/// So is an answer of another type, which is never retried.
struct work_result {
  std::string output = {};              ///< The result, or the message of a failure.
  std::vector<std::string> items = {};  ///< For a task that fans out over this one.
  std::string error_class = {};         ///< If not empty, the attempt has failed.
  bool retry = true;                    ///< False makes a failure permanent.
  /// With an `error_class`, repeats the task after this time, and uses no attempt.
  std::optional<milliseconds> retry_after = {};
};

/// Returns the answer that repeats the task after `delay`, and uses no attempt. The delay counts
/// towards `total_timeout`.
[[nodiscard]] inline work_result retry_later(milliseconds delay, std::string message = {}) {
  return {.output = std::move(message), .error_class = "RetryLater", .retry_after = delay};
}

/// Registers a worker, and returns the pool's actor. The pool gets no task that has a `command`.
///
/// The pool reports the start, the heartbeats and the end of each attempt. An actor gets an exit
/// message if its attempt is cancelled, times out or is reassigned, or if the pool has had no
/// session for the job's `worker_grace`. It takes its slot until it has ended. An exit message to
/// the pool returns the tasks that have not started, and lets the actors finish the others.
///
/// @param spawn_worker is called whenever a task needs an actor and none is idle. Spawn an actor
///        that blocks, as in a wait for a lock or a run, with `caf::detached`.
/// @throws std::invalid_argument if `size` is zero, or `jobs` is empty.
caf::actor spawn_pool(caf::actor_system& system, endpoint servers, pool_options options,
                      std::function<caf::actor()> spawn_worker);

/// The same for a function that returns a typed actor.
template <actor_api::typed_factory Function>
caf::actor spawn_pool(caf::actor_system& system, endpoint servers, pool_options options,
                      Function spawn_worker) {
  return spawn_pool(system, std::move(servers), std::move(options),
                    actor_api::untyped(std::move(spawn_worker)));
}

}  // namespace troupe::tasks

TROUPE_SESSION_MESSAGE(troupe::tasks::work);
TROUPE_SESSION_MESSAGE(troupe::tasks::work_result);
