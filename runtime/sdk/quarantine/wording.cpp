#include "runtime/sdk/quarantine/wording.hpp"

#include <troupe/base/text.hpp>

#include "runtime/sdk/typed/session_marks.hpp"

namespace troupe::sdk::quarantine {
namespace {

/// A timer runs this hook, which its author need not know.
bool is_session_end(const fault_notice& fault) {
  return fault.kind == handler_kind::timer && fault.name == typed::session_end_hook;
}

std::string handler_phrase(const fault_notice& fault, const recipe_profile& recipe) {
  auto text = formatted("{} '{}' of {}", kind_name(fault), fault.name, recipe.mount);
  if (!recipe.plugin.empty()) text += formatted(" (plugin {} {})", recipe.plugin, recipe.version);
  return text;
}

std::string fault_phrase(const restriction& found) {
  constexpr const char* verbs[] = {"it crashed ", "it hung ", "it stalled "};
  const auto& fault = found.fault;
  auto text =
      verbs[static_cast<std::size_t>(fault.outcome)] + (formatted("server {}", fault.server.value));
  if (found.faults > 1) text += formatted(" ({} faults in all)", found.faults);
  return text;
}

std::string effect_phrase(const fault_notice& fault) {
  if (stops_recipe(fault)) return "; the whole recipe is stopped";
  if (is_session_end(fault)) return "; ended sessions are handled when it runs again";
  if (fault.kind == handler_kind::timer) return "; its timers are kept";
  const bool guards_writes = fault.kind == handler_kind::guard && fault.name == "objection";
  return guards_writes ? "; creates and updates below the mount are refused" : "";
}

}  // namespace

std::string_view state_name(restriction_state state) noexcept {
  constexpr std::string_view names[] = {"delayed", "call_refused", "parked", "suspended",
                                        "quarantined"};
  return names[static_cast<std::size_t>(state)];
}

std::string_view kind_name(const fault_notice& fault) noexcept {
  if (fault.kind == handler_kind::timer) return is_session_end(fault) ? "hook" : "timer";
  if (fault.kind == handler_kind::guard) return "guard";
  const bool for_call = fault.kind == handler_kind::decision && fault.call != call_identity{};
  return fault.kind == handler_kind::call || for_call ? "method" : "hook";
}

std::string_view cause_name(fault_outcome outcome) noexcept {
  constexpr std::string_view names[] = {"crash", "hang", "stall"};
  return names[static_cast<std::size_t>(outcome)];
}

std::string explain(const restriction& found, const recipe_profile& recipe) {
  const auto& fault = found.fault;
  const bool stalled = fault.outcome == fault_outcome::slow;
  const auto handler = handler_phrase(fault, recipe);
  const auto reason = fault_phrase(found);
  const char* const remedy =
      recipe.plugin.empty()
          ? ". Fix the recipe on all members, then"
          : ". Install a new version of the plugin. To risk the same fault again,";
  const auto repair = formatted("{} run `troupe recipe resume {}` while all members are up", remedy,
                                recipe.component);
  const std::string for_a_minute = ". This ends after one minute";
  switch (found.state) {
  case restriction_state::delayed:
    return formatted("{} waits: {}, which has not recovered yet. Retry in a few seconds", handler,
                     reason);
  case restriction_state::call_refused:
    return formatted("one call of {} is quarantined: {}{}{}", handler, reason,
                     stalled ? " and may have taken effect" : "", stalled ? for_a_minute : repair);
  case restriction_state::parked:
    return formatted("entry {} of {} is parked and does not fire: {}{}", fault.timer, handler,
                     reason, stalled && found.faults == 1 ? for_a_minute : repair);
  case restriction_state::suspended:
    return formatted(
        "{} is suspended: {}{}{}", handler, reason, effect_phrase(fault),
        stalled ? for_a_minute
                : ". The plugin's timers and hooks wait too. This ends when that server is back; "
                  "read its log, and start it");
  case restriction_state::quarantined:
    break;
  }
  return formatted("{} is quarantined: {}{}{}", handler, reason, effect_phrase(fault), repair);
}

}  // namespace troupe::sdk::quarantine
