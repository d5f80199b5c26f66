/// Passes the waits of tasks for runs of their own job to `serve_nested_wait`.
#pragma once

#include "leader/term_context.hpp"

namespace scheduler {

/// It has decisions of its own, so that a full tree cannot fail a call that only waits.
class nested_wait_server {
public:
  explicit nested_wait_server(const term_context& term) : term_(term), sets_(*term.waiters) {}

  /// Checks the waits that are new, or whose runs have changed, in one decision at a time.
  void advance();

private:
  void retry_later();

  const term_context& term_;
  waiter_sets& sets_;
  bool is_deciding_ = false, is_retry_planned_ = false;
  troupe::sdk::timer retry_timer_;
};

}  // namespace scheduler
