// Connects a recipe's actor to the quarantine.
#include <algorithm>
#include <utility>

#include <troupe/sdk/recipe.hpp>

#include "runtime/sdk/quarantine/keeper.hpp"
#include "runtime/sdk/quarantine/recipe_gate.hpp"

namespace troupe::sdk {

/// Runs once, after the subclass's constructor has made its declarations.
void recipe_actor::keep_quarantines() {
  auto hang_limit = owner_->limit;
  if (owner_->board)
    hang_limit = std::max(hang_limit, owner_->board->quarantine().decision_limit());
  gate_ = std::make_shared<const quarantine::recipe_gate>(
      owner_->board, context_.ports.clock,
      quarantine::recipe_profile{context_.deployment.server, context_.name, owner_->plugin,
                                 owner_->version, mount_, hang_limit, essential_,
                                 repeats_stalled_calls_});
  if (!owner_->board) return;
  keeper_ = std::make_shared<quarantine::keeper>(
      context_, std::shared_ptr<const quarantine::recipe_profile>{gate_, &gate_->profile()},
      quarantine::keeper::connection{coordinator_, client_, [this] { return next_token_++; }},
      self<handle<quarantine_changed>>(), [this] { quarantines_changed(); });
}

void recipe_actor::quarantines_changed() {
  if (!leads_) return;
  const auto denied = gate_->check_recipe();
  // A member that may hang halts no recipe that already runs.
  const bool halts = denied && (halted_ || denied->state != quarantine::restriction_state::delayed);
  if (halts == halted_) {
    if (!halted_) guarded(handler_kind::message, "a message", [this] { on_quarantine_change(); });
    return;
  }
  lose_lead();
  set_watch();
  // Callers renew their capabilities, as they do after a restart of the recipe.
  if (halts) announce_mount();
}

bool recipe_actor::refuse_quarantined(std::uint64_t call, const std::string& method) {
  if (!halted_ && (decisions_check_gate_ || !gate_->may_deny())) return false;
  auto denied = gate_->check({handler_kind::call, method, asked_by_});
  if (!denied && halted_ && !essential_.contains(method)) {
    // The quarantine may have ended a moment ago. Then the call waits for the recipe's start.
    denied = gate_->check_recipe().value_or(quarantine::recipe_gate::denial{});
  }
  if (!denied) return false;
  refuse(call, denied->for_call(), std::move(denied->reason), {.path = mount_});
  return true;
}

}  // namespace troupe::sdk
