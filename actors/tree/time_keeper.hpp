/// Connects the ensemble's clock with the tree, which records its steps.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/ensemble_clock.hpp>

#include "actors/tree/core/deciding/clock_steering.hpp"
#include "actors/tree/core/tree.hpp"

namespace troupe::tree {

/// On the leader it steers the clock. On every member it reports a wrong wall clock.
class time_keeper {
public:
  /// `wake` must lead to a call of `tick`.
  time_keeper(tree& owner, sdk::component_context& context, std::function<void()> wake);

  [[nodiscard]] const sdk::ensemble_clock& clock() const noexcept { return *time_; }
  /// The time of the leader's next transaction. It includes a step that is in flight.
  [[nodiscard]] wall_time now() const;

  /// Gives the applied steps to the other components. Call it only with a complete tree.
  void publish_steps();
  /// Call before a new leader's first transaction. Both return a transaction to propose.
  [[nodiscard]] std::optional<txn> begin_leading();
  [[nodiscard]] std::optional<txn> tick();
  void schedule_tick();
  void stop() { timer_.reset(); }

  void report(std::vector<std::pair<std::string, std::string>>& facts) const;

private:
  [[nodiscard]] std::optional<txn> steer();
  [[nodiscard]] std::optional<txn> follow_step(milliseconds size, const char* reason);
  void log_skew();

  tree& tree_;
  const sdk::clock& local_;
  sdk::timers& timers_;
  const std::shared_ptr<sdk::ensemble_clock> time_;
  const std::function<void()> wake_;
  const sdk::gauge skew_gauge_;
  sdk::timer timer_;
  clock_steering steering_;
  zxid published_;  ///< Of the newest published step.
  struct unrecorded_step {
    monotonic_time at;
    milliseconds size{0};
  };
  std::optional<unrecorded_step> unrecorded_step_;  ///< That the log could not record.
  bool is_skewed_ = false;
};

}  // namespace troupe::tree
