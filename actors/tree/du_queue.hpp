/// The tree's part of `troupe du`.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include <troupe/roles/usage.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/tree/core/reading/subtree_walk.hpp"
#include "actors/tree/core/tree.hpp"

namespace troupe::tree {

/// Serves one request at a time, with one slice for each turn of the event loop. The delay of other
/// clients is therefore one slice, however many requests wait.
class du_queue {
public:
  static constexpr std::size_t max_requests = 16;
  /// About 128 znodes, or some tens of microseconds.
  static constexpr std::size_t steps_per_slice = 256;

  /// `wake` must lead to a call of `advance`.
  du_queue(tree& measured, sdk::timers& timers, std::function<void()> wake);

  void add(role::usage::du_request request);
  void advance();
  /// Fails all requests. Call it before a snapshot replaces the tree, and at the exit.
  void abort(const std::string& reason);

private:
  void schedule();
  void finish(role::usage::du_report report);

  tree& tree_;
  sdk::timers& timers_;
  const std::function<void()> wake_;
  std::deque<role::usage::du_request> requests_;
  std::optional<subtree_walk> walk_;  ///< For the first request.
  sdk::timer timer_;
};

}  // namespace troupe::tree
