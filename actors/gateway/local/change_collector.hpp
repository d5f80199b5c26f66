/// Joins a recipe's events of one transaction into one message.
#pragma once

#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

#include <troupe/roles/coordinator.hpp>

namespace troupe::local {

/// Holds the events of one client back. The gateway must call `flush` before it sends that client
/// any other message, and at the end of each output of the tree.
class change_collector {
public:
  using sender = std::function<void(role::coordinator::txn_applied&&)>;

  explicit change_collector(sender send) : send_(std::move(send)) {}

  void add(role::coordinator::event event) {
    const bool is_other_txn = !events_.empty() && events_.back().zxid != event.zxid;
    if (is_other_txn || events_.size() == max_events) flush();
    events_.push_back(std::move(event));
  }

  /// Sends the outcome of a decision together with the events before it.
  void add(role::coordinator::transacted outcome) {
    send_({std::exchange(events_, {}), std::move(outcome)});
  }

  void flush() {
    if (!events_.empty()) send_({std::exchange(events_, {})});
  }

  [[nodiscard]] bool empty() const noexcept { return events_.empty(); }

private:
  /// A recipe yields its thread only between messages, so a large transaction takes several.
  static constexpr std::size_t max_events = 32;

  sender send_;
  std::vector<role::coordinator::event> events_;  ///< All have the same zxid.
};

}  // namespace troupe::local
