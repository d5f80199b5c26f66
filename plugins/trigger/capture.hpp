/// Turns the changes of the tree into pending events of the rules that they fire.
#pragma once

#include <string_view>

#include "rule.hpp"

namespace triggers {

void define_capture(sdk::recipe& recipe, const shared_settings& options);

/// Whether a change at `path` could come from this rule's own actions, directly or through other
/// rules. Such changes never fire the rule, so actions inside Troupe cannot form a loop.
[[nodiscard]] bool could_loop(const settings& options, action kind, std::string_view path);

}  // namespace triggers
