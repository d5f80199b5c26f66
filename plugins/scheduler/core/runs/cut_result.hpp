/// Recognises a result that `troupe worker` has cut at the size limit.
#pragma once

#include <string_view>

namespace scheduler {

/// Returns the reason in the last line of a cut result, or "" for a whole one. The client libraries
/// look for the same line, so its form cannot change.
constexpr std::string_view cut_reason(std::string_view result) {
  constexpr std::string_view prefix = "\n[troupe: this result is cut: ", suffix = "]\n";
  if (!result.ends_with(suffix)) return {};
  result.remove_suffix(suffix.size());
  const auto line = result.rfind('\n');
  if (line == std::string_view::npos || !result.substr(line).starts_with(prefix)) return {};
  return result.substr(line + prefix.size());
}

}  // namespace scheduler
