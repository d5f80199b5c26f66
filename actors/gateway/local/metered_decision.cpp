#include "actors/gateway/local/metered_decision.hpp"

#include <chrono>

#include <kj/common.h>

#include <troupe/sdk/fault_board.hpp>
#include <troupe/sdk/handler_probe.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::local {
namespace {

/// A recipe is reported when it uses up a second slice within this time. A single slice can also be
/// lost to a pause of the process.
constexpr std::chrono::minutes probe_period{1};

/// Counts the millisecond boundaries in between, so that many short runs add up.
std::int64_t milliseconds_between(monotonic_time began, monotonic_time ended) {
  using std::chrono::floor;
  return (floor<milliseconds>(ended.since_start) - floor<milliseconds>(began.since_start)).count();
}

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
  const auto began = meter_->slice->clock.uptime();
  return began < meter_->probed_until ? run_with_probe(tree, began) : run(tree, began);
}

void metered_decision::postponed(index_wait wait) const {
  meter_->skipping = true;
  last_run_ = run_result::skipped;
  awaited_index_ = std::move(wait);
}

blob metered_decision::run(decision_tree& tree, monotonic_time began) const {
  last_run_ = run_result::ran;
  const auto charge = kj::defer([&] {
    auto& slice = *meter_->slice;
    const auto ended = slice.clock.uptime();
    const auto run_ms = milliseconds_between(began, ended);
    if (run_ms == 0) return;
    slice.used_ms += run_ms;
    if (!slice.used_up()) return;
    if (last_run_ == run_result::ran) last_run_ = run_result::used_up_slice;
    meter_->skipping = true;
    meter_->probed_until = ended + probe_period;
  });
  return inner_->decide(tree);
}

/// The warning names the handler during which the slice runs out.
blob metered_decision::run_with_probe(decision_tree& tree, monotonic_time began) const {
  const auto left_ms = time_slice::length.count() - meter_->slice->used_ms;
  bool ran_out = false;
  const sdk::handler_probe probe{[&] {
    const auto run_ms = milliseconds_between(began, meter_->slice->clock.uptime());
    if (run_ms >= left_ms && !std::exchange(ran_out, true))
      warn_about_running_handler(*meter_, run_ms);
  }};
  return run(tree, began);
}

}  // namespace troupe::local
