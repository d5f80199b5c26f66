#include "actors/gateway/local/metered_decision.hpp"

#include <algorithm>

#include <kj/common.h>

#include <troupe/sdk/fault_board.hpp>
#include <troupe/sdk/handler_probe.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::local {
namespace {

/// A recipe is reported when it uses up a second slice within this time. A single slice can also be
/// lost to a pause of the process.
constexpr std::int64_t probe_period_ms = 60'000;

void warn_about_running_handler(recipe_meter& meter, std::int64_t run_ms) {
  const auto handler = sdk::describe_running_handler(sdk::fault_outcome::slow);
  // Without a mount, the time went to the tree's own work before the decision.
  if (!handler || handler->mount.empty() || !meter.warnings.take(meter.slice->clock.now())) return;
  sdk::log::warning(
      "recipe_paced",
      {{"plugin", handler->plugin},
       {"version", handler->version},
       {"mount", handler->mount},
       {"kind", name_of(handler->kind)},
       {"handler", handler->name},
       {"run_ms", run_ms},
       {"effect", "the recipe's calls and timers wait while other clients are served"},
       {"do", "check the machine's load, or make the handler faster"}});
}

}  // namespace

blob metered_decision::decide(decision_tree& tree) const {
  if (meter_->skipping || meter_->slice->used_up()) {
    meter_->skipping = true;
    last_run_ = run_result::skipped;
    return blob{std::string_view{}};
  }
  // The tree has read the wall clock for its batch, so the start needs no read of its own.
  const auto began = std::max(tree.now(), meter_->slice->last_decision_ended);
  return began < meter_->probed_until ? run_with_probe(tree, began) : run(tree, began);
}

blob metered_decision::run(decision_tree& tree, wall_time began) const {
  last_run_ = run_result::ran;
  const auto charge = kj::defer([&] {
    auto& slice = *meter_->slice;
    const auto ended = slice.last_decision_ended = slice.clock.wall();
    if (ended <= began) return;
    slice.used_ms += ended.ms - began.ms;
    if (!slice.used_up()) return;
    last_run_ = run_result::used_up_slice;
    meter_->skipping = true;
    meter_->probed_until = {ended.ms + probe_period_ms};
  });
  return inner_->decide(tree);
}

/// The warning names the handler during which the slice runs out.
blob metered_decision::run_with_probe(decision_tree& tree, wall_time began) const {
  const auto left_ms = time_slice::length.count() - meter_->slice->used_ms;
  bool ran_out = false;
  const sdk::handler_probe probe{[&] {
    const auto run_ms = meter_->slice->clock.wall().ms - began.ms;
    if (run_ms >= left_ms && !std::exchange(ran_out, true))
      warn_about_running_handler(*meter_, run_ms);
  }};
  return run(tree, began);
}

}  // namespace troupe::local
