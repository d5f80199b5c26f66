/// Works around the ways in which yaml-cpp 0.7 misreads quoted scalars.
#pragma once

#include <string>

namespace troupe::config {

/// Returns the text to give to the parser. Every token keeps its line and column.
///
/// Ordinary files need each repair:
/// * Python's `json.dump` and `jq -a` write an emoji as a surrogate pair, which the parser refuses.
/// * PyYAML writes U+00A0 as `\_` and U+0085 as `\N`, which the parser decodes to invalid UTF-8.
/// * If a user forgets a closing quote, the parser takes the rest of the file as the value.
std::string repair_for_parser(const std::string& text);

}  // namespace troupe::config
