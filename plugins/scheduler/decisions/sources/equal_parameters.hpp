#pragma once

#include <string_view>

namespace scheduler {

/// Returns whether two runs' parameters have the same bytes, or are the same JSON value. Spaces,
/// escapes and the order of an object's members do not matter, and numbers are compared exactly.
/// JSON with more than 64 levels is compared only as bytes.
[[nodiscard]] bool are_equal_parameters(std::string_view left, std::string_view right);

}  // namespace scheduler
