#include "runtime/sdk/quarantine/recipe_gate.hpp"

#include "runtime/sdk/quarantine/wording.hpp"

namespace troupe::sdk::quarantine {

std::optional<recipe_gate::denial> recipe_gate::check(const handler_run& run) const {
  if (!may_deny()) return std::nullopt;
  const auto history = faults_->quarantine().history();
  return denial_of(policy{*history, profile_, clock_.wall()}.judge(run));
}

void recipe_gate::admit(const handler_run& run) const {
  if (const auto denied = check(run))
    throw decision_refused{denied->for_decision(), denied->reason};
}

std::optional<recipe_gate::denial> recipe_gate::check_recipe() const {
  if (!may_deny()) return std::nullopt;
  const auto history = faults_->quarantine().history();
  return denial_of(policy{*history, profile_, clock_.wall()}.judge_recipe());
}

bool recipe_gate::pauses_self_started() const {
  if (!may_deny()) return false;
  const auto history = faults_->quarantine().history();
  return policy{*history, profile_, clock_.wall()}.judge_self_started().has_value();
}

std::optional<recipe_gate::denial>
recipe_gate::denial_of(const std::optional<restriction>& found) const {
  if (!found) return std::nullopt;
  return denial{found->state, found->fault.outcome == fault_outcome::slow,
                explain(*found, profile_)};
}

}  // namespace troupe::sdk::quarantine
