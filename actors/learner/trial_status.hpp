/// Reports the observer's state to operators: its status, its metrics and its log.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/roles/broadcast.hpp>
#include <troupe/sdk/metrics.hpp>

#include "actors/learner/copy_store.hpp"
#include "actors/learner/core/observer.hpp"

namespace troupe::zk_learner {

class trial_status {
public:
  trial_status(server_id self, sdk::metrics& metrics, const observer& core);

  /// Call it after each step of the observer.
  void update(const std::vector<std::pair<observer_effects::event, std::string>>& events,
              monotonic_time now);
  [[nodiscard]] std::shared_ptr<const role::broadcast::trial_progress> progress() const {
    return progress_;
  }
  [[nodiscard]] role::broadcast::inspection inspect(bool is_recovered) const;
  /// Also publishes the metrics.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>>
  report(bool is_recovered, const copy_store& store, monotonic_time now) const;

private:
  const server_id self_;
  const observer& core_;
  const std::shared_ptr<role::broadcast::trial_progress> progress_ =
      std::make_shared<role::broadcast::trial_progress>();
  std::optional<monotonic_time> first_verified_;
  std::string logged_obstacle_;  ///< A lasting obstacle is logged once.
  const sdk::gauge serving_, lag_, lag_seconds_;
  const sdk::counter verified_, mismatches_, snapshots_, connections_, forwarded_;
};

}  // namespace troupe::zk_learner
