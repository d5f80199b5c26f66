/// The methods of the interface Scheduler.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <troupe/sdk/recipe.hpp>

#include "decisions/calls/rights.hpp"
#include "decisions/nodes/book.hpp"
#include "decisions/nodes/timers.hpp"

namespace scheduler {

/// The facts that the actor needs about a call before its decision.
struct call_plan {
  std::uint64_t request_id = 0;
  std::int64_t timeout_ms = 0;
  std::string zone;                ///< A time zone to load first, because a decision reads no file.
  std::optional<run_name> awaits;  ///< The reply waits for this run's bulk operation.
  std::string polling_worker;      ///< If set, the call waits for changes of this worker's inbox.
  std::size_t reports = 0;         ///< The reports in the call, for a metric.
  bool adds_work = false;          ///< A full tree or mount refuses the call.
  bool announces_failures = false;  ///< The actor must first find the trigger component.
  call_object object;
};

/// The first argument of a handler.
struct call_context {
  book& with;
  const troupe::sdk::recipe_call& call;
  bool unchanged = false;  ///< Set by `poll` if the worker already knows the results.
};

/// Both functions throw `bad_call` for invalid parameters.
struct served_call {
  troupe::sdk::recipe_method method;  ///< The name is in snake case, as metrics show it.
  right needs;
  bool writes;
  bool keeps_results;  ///< A retry gets the first results. The other methods are idempotent.
  std::function<call_plan(const troupe::blob& params)> plan;
  std::function<troupe::blob(call_context&)> run;
};

const std::vector<served_call>& scheduler_methods();

}  // namespace scheduler
