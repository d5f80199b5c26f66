/// Decides a list of starts as the leader does.
#pragma once

#include <vector>

#include "decisions/sources/start_list.hpp"

namespace scheduler_model {

/// Repeats `decide` with fewer runs after each refusal. Returns nothing if the first run is
/// refused.
std::vector<scheduler::run_reply> attempt_list(auto decide) {
  for (auto max_runs = scheduler::max_runs_per_start; max_runs > 0;) {
    scheduler::list_attempt attempt{max_runs};
    try {
      return decide(attempt);
    } catch (const troupe::decision_refused&) {
      max_runs = attempt.max_runs_after_refusal();
    }
  }
  return {};
}

}  // namespace scheduler_model
