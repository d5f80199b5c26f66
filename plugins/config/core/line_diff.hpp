/// Compares two texts line by line.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace configuration {

/// Returns the lines of both texts, each behind `-` (removed), `+` (added) or a space (kept).
/// A final line break counts as an empty last line, unless both texts have one.
std::vector<std::string> line_diff(std::string_view before, std::string_view after);

}  // namespace configuration
