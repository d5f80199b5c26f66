/// Recognises a result that its worker has cut at the size limit, or masked.
#pragma once

#include <string>
#include <string_view>

namespace scheduler {

/// Returns the reason in the last line of a cut result, or "" for a whole one. The libraries of
/// 0.8.0 look for the same line, so its form cannot change.
constexpr std::string_view cut_reason(std::string_view result) {
  constexpr std::string_view prefix = "\n[troupe: this result is cut: ", suffix = "]\n";
  if (!result.ends_with(suffix)) return {};
  result.remove_suffix(suffix.size());
  const auto line = result.rfind('\n');
  if (line == std::string_view::npos || !result.substr(line).starts_with(prefix)) return {};
  return result.substr(line + prefix.size());
}

/// The workers of all libraries and releases put this text into the attempt's note.
inline constexpr std::string_view masked_result_note = "masked a secret in the result";

/// Returns why a result differs from what its task has produced, and what to do. Returns "" for a
/// whole result.
inline std::string incomplete_reason(std::string_view result, bool is_masked) {
  if (const auto reason = cut_reason(result); !reason.empty())
    return std::string{reason} + "; store large data elsewhere, and return its location";
  if (!is_masked) return {};
  return "its worker has masked a secret in it; leave the value out, or move it from `secrets` to "
         "`env` if it is not secret";
}

}  // namespace scheduler
