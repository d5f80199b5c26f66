/// Describes restrictions for callers and operators.
#pragma once

#include <string>
#include <string_view>

#include "runtime/sdk/quarantine/policy.hpp"

namespace troupe::sdk::quarantine {

[[nodiscard]] std::string_view state_name(restriction_state state) noexcept;
/// Returns "method", "timer", "hook" or "guard".
[[nodiscard]] std::string_view kind_name(const fault_notice& fault) noexcept;
/// Returns "crash", "hang" or "stall".
[[nodiscard]] std::string_view cause_name(fault_outcome outcome) noexcept;
/// Names the mount and the handler, and says what has happened and what to do.
[[nodiscard]] std::string explain(const restriction& found, const recipe_profile& recipe);

}  // namespace troupe::sdk::quarantine
