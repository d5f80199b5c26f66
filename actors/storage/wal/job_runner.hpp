/// Runs the log's disk work on worker threads, and returns results and timeouts to its actor.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include <troupe/roles/handle.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::storage {

/// Jobs of one lane run in order; different lanes run concurrently.
enum class lane {
  log,    ///< Recovery, batches and epochs.
  files,  ///< Creates and removes segments and snapshots. Changes the log only while it is at rest.
  reads,  ///< Reads for other servers.
};

/// A callback travels as a message, so that it runs in a turn of the actor, and never after the
/// actor has ended.
struct deferred_call {
  std::function<void()> call;
  std::optional<lane> ends_job = {};  ///< The lane of the job whose result this is.
};

class job_runner {
public:
  using actor_source = std::function<handle<deferred_call>()>;

  /// The actor passes each `deferred_call` to `deliver`.
  job_runner(sdk::ports& ports, actor_source actor);

  /// Runs `job` on a worker, then `done` with the job's result, if it has one. A job can outlive
  /// the actor, so it must share ownership of what it uses.
  template <class Job, class Done>
  void run(lane on, Job job, Done done) {
    using outcome = std::invoke_result_t<Job&>;
    if constexpr (std::is_void_v<outcome>) {
      submit(on, std::move(job), std::move(done));
    } else {
      const auto slot = std::make_shared<std::optional<outcome>>();
      submit(
          on, [slot, job = std::move(job)] { slot->emplace(job()); },
          [slot, done = std::move(done)] { done(**slot); });
    }
  }

  /// See `sdk::workers::poll`.
  bool poll(lane on, nanoseconds limit) {
    return ports_.workers.poll(lanes_[static_cast<std::size_t>(on)], limit);
  }
  /// Drops a reference on a worker, because closing a removed file waits for the disk.
  void dispose(lane on, std::shared_ptr<void> files);

  /// The timer keeps the actor alive. Destroying it does not recall a call that is already posted.
  [[nodiscard]] sdk::timer after(nanoseconds delay, std::function<void()> call);
  void post(std::function<void()> call) const { actor_().send(deferred_call{std::move(call)}); }
  void deliver(const deferred_call& message);
  [[nodiscard]] bool is_idle() const noexcept { return pending_ == 0; }
  /// When the oldest unfinished job of `lane::log` was submitted.
  [[nodiscard]] std::optional<monotonic_time> oldest_log_job() const {
    return log_jobs_.empty() ? std::nullopt : std::optional{log_jobs_.front()};
  }

private:
  void submit(lane on, std::function<void()> job, std::function<void()> done);

  sdk::ports& ports_;
  const actor_source actor_;
  const std::array<std::uint32_t, 3> lanes_;  ///< Indexed by `lane`.
  std::size_t pending_ = 0;                   ///< Jobs whose result is not delivered yet.
  std::deque<monotonic_time> log_jobs_;       ///< When those of `lane::log` were submitted.
};

}  // namespace troupe::storage

TROUPE_MESSAGE(troupe::storage::deferred_call)
