#include "rollouts.hpp"

#include <string>

#include <troupe/base/text.hpp>
#include <troupe/sdk/typed_recipe.hpp>

namespace configuration {

void set_rollout_target(key_store& key, std::uint32_t percent, std::string_view label) {
  if (percent > 100 || (percent == 0 && label.empty()))
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     "a rollout needs a percent from 1 to 100, a label, or both");
  sdk::txn::check_limit("the maximum length of a label", label.size(), max_label_bytes, key.node());
  key.retarget(percent, label);
}

void change_rollout_target(sdk::txn& txn, key_store& key,
                           api::Config::RetargetParams::Reader params) {
  auto percent = params.getTarget().getPercent();
  std::string label{sdk::view_of(params.getTarget().getLabel())};
  // A gateway of release 0.8.0 sends no `reset`, so its zeroes can be explicit.
  const bool keeps_omitted = params.hasReset() || txn.has_level(troupe::feature_level::v0_9);
  const auto keeps = [&](api::TargetPart part, bool is_given) {
    bool is_reset = false;
    for (const auto named : params.getReset())
      is_reset = is_reset || named == part;
    if (is_reset && is_given)
      sdk::txn::refuse(troupe::error_code::bad_arguments,
                       "reset names a field that the call also sets; remove one of the two");
    return keeps_omitted && !is_given && !is_reset;
  };
  const bool keeps_percent = keeps(api::TargetPart::PERCENT, percent != 0);
  const bool keeps_label = keeps(api::TargetPart::LABEL, !label.empty());
  if (keeps_percent && keeps_label)
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     "retarget needs a percent, a label, or both");
  if (keeps_percent) percent = key.state().percent;
  if (keeps_label) label = key.state().label;
  set_rollout_target(key, percent, label);
}

void require_confirmed_rollout(sdk::txn& txn, const key_store& key) {
  constexpr std::size_t max_named = 5;
  const auto count = txn.child_count(key.unconfirmed());
  if (count == 0) return;
  std::string names;
  if (txn.allows(key.node(), troupe::permission_read, txn.caller()))
    names = troupe::formatted(" ({}{})",
                              troupe::joined(txn.children(key.unconfirmed(), max_named), ", "),
                              count > max_named ? ", ..." : "");
  sdk::txn::refuse(
      troupe::error_code::bad_arguments,
      troupe::formatted("{} {} not confirmed the staged revision {} of {}{}, so the value may "
                        "crash its readers; wait, abort the rollout, or promote with --force (in "
                        "a call, `force`)",
                        count, count == 1 ? "subscriber has" : "subscribers have",
                        key.state().staged, key.key(), names));
}

}  // namespace configuration
