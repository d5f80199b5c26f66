/// The actors of one reactor that have something to do.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <troupe/base/prng.hpp>
#include <troupe/sdk/actor.hpp>
#include <troupe/sdk/ports.hpp>

#include "runtime/base/io/loop_event.hpp"

namespace troupe::reactor {

/// Runs actors inside a KJ event loop: it is a CAF execution unit, and an event of the loop that
/// resumes a bounded number of actors and then lets every other event have its turn. Without the
/// bound, two actors that talk to each other for ever would starve every socket and timer.
class run_queue final : public sdk::reactor_unit {
public:
  /// The time between two polls while actors keep each other busy. No actor is interrupted.
  static constexpr milliseconds poll_interval{1};

  /// Construct on the loop's thread. `wake` is called, from other threads, when a job comes from
  /// one of them; it must make the loop call `take_foreign` soon.
  run_queue(caf::actor_system& system, std::function<void()> wake);
  ~run_queue() override;

  /// From then on actors run in an order drawn from `seed` instead of first come, first served, and
  /// in batches of random size. For the simulator.
  void shuffle(std::uint64_t seed) { random_.emplace(seed); }

  /// From now on, `poll` is called after each `poll_interval` of work, and the events that it arms
  /// run before the next actor. The loop itself polls only after a number of events, however long
  /// they take. The simulator does not call this, because its actors take no time.
  void poll_while_busy(const sdk::clock& clock, std::function<void()> poll) {
    clock_ = &clock;
    poll_ = std::move(poll);
  }

  /// Any thread. Takes over a reference to the job.
  void exec_later(adapter::job* job) override;

  /// Moves jobs that came from other threads to the queue. On the home thread.
  void take_foreign();

  /// Whether nothing is waiting to run.
  [[nodiscard]] bool idle() const noexcept { return jobs_.empty(); }

private:
  void run_some();
  bool poll_if_due();
  adapter::job* next_job();
  void resume(adapter::job* job);

  const std::thread::id home_ = std::this_thread::get_id();
  const std::function<void()> wake_;
  loop_event more_{[this] { run_some(); }};
  std::deque<adapter::job*> jobs_;
  std::optional<prng> random_;
  const sdk::clock* clock_ = nullptr;  ///< Set together with `poll_`.
  std::function<void()> poll_;
  std::optional<monotonic_time> next_poll_;  ///< Empty while no job waits.
  std::size_t rounds_to_skip_ = 0;           ///< Of the loop's events, before the next job.
  std::mutex foreign_mutex_;
  std::vector<adapter::job*> foreign_jobs_;
};

}  // namespace troupe::reactor
