/// The JSON of the znode `quarantine_path` (docs/internals/formats.md) and of `/v1/quarantines`.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/result.hpp>

#include "runtime/sdk/quarantine/policy.hpp"

namespace troupe::sdk::quarantine {

[[nodiscard]] std::string encode_history(const fault_history& history);
/// Skips the records with an outcome or a kind of a later release. The error is a reason.
[[nodiscard]] result<fault_history, std::string> decode_history(std::string_view text);

/// Returns an object whose field `key` lists the restrictions of the recipes, without delays.
[[nodiscard]] std::string list_restrictions(const char* key, const fault_history& history,
                                            const std::vector<const recipe_profile*>& recipes,
                                            wall_time now);

/// Returns the status values `quarantine:N`, which carry a recipe's restrictions into its member's
/// report (docs/operate/health.md).
[[nodiscard]] std::vector<std::pair<std::string, std::string>>
restriction_facts(const fault_history& history, const recipe_profile& recipe, wall_time now);

}  // namespace troupe::sdk::quarantine
