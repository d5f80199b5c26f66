/// The methods of the interface Scheduler.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include <troupe/sdk/recipe.hpp>

#include "methods/call_context.hpp"

namespace scheduler {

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
