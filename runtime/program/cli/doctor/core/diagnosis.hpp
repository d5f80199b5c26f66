/// Turns the state of an ensemble into findings (docs/operate/health.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/program/cli/doctor/core/ensemble_state.hpp"
#include "runtime/program/cli/doctor/core/finding.hpp"

namespace troupe::cli::doctor {

struct diagnosis {
  severity level = severity::ok;  ///< The highest of the findings, but never `info`.
  std::string summary;            ///< One line, without the level.
  std::vector<finding> findings;  ///< The most severe first.
  std::optional<std::int64_t> ensemble_level = {};  ///< Empty unless a member has reported it.
  std::string level_text = {};  ///< That level and what holds it back, or empty.
};

/// A part of the state that is missing gives an `unknown` finding, so `ok` means that every check
/// has run. Findings that several members have in common become one.
/// @param ignored the names of the checks whose findings are left out.
diagnosis diagnose(const ensemble_state& state, const std::vector<std::string>& ignored = {});

std::string_view name_of(check source);
/// The exit code of a Nagios plugin.
int exit_code_of(severity level);
/// The finding's members and its message.
std::string headline_of(const finding& problem);
/// The summary of a diagnosis with findings. `headline` words the first one.
std::string summary_of(const diagnosis& result, const std::string& headline);

}  // namespace troupe::cli::doctor
