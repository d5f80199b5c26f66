/// The rows of `troupe recipe list`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/program/cli/doctor/core/ensemble_state.hpp"

namespace troupe::cli::doctor {

struct recipe_row {
  std::string mount;
  std::string name;  ///< Of the component.
  std::string type;
  std::string plugin = {};  ///< Empty if unknown, or if the type is built in.
  /// The plugin's version on each member, or `unknown` or `not mounted`.
  std::map<server_id, std::string> versions = {};
  std::optional<std::int64_t> bytes = {};
  std::optional<std::int64_t> max_bytes = {};  ///< Empty also if there is no limit.
  std::vector<quarantine> quarantines = {};
  /// The data version that each member with the running recipe offers.
  std::map<server_id, std::int64_t> offered = {};
  /// Empty unless the leader has reported it, which only a typed recipe does.
  std::optional<std::int64_t> data_version = {};
  std::string upgrade = {};   ///< `waiting`, `running`, `failed` or empty.
  std::string obstacle = {};  ///< The reason for `waiting`.
};

/// Returns one row for each mount of any member, ordered by mount. The sizes are the leader's, if
/// it has reported them.
/// @param known the rows that the handshake has given, which need no permission.
std::vector<recipe_row> recipe_rows(const ensemble_state& state, std::vector<recipe_row> known);

/// Returns `0.9.0` if all members agree, else a text such as `0.9.0 (1, 2), unknown (3)`.
std::string versions_text(const recipe_row& row);
/// Returns a line such as `/shows: data version 1; offered: 1 (3), 2 (1, 2); upgrade waiting: ...`.
/// Empty if the recipe has only version 1.
std::string data_version_line(const recipe_row& row);
/// Returns a text such as `tick (parked) 15 times, act (quarantined)`. An entry names its plugin
/// version if a member runs another one. Empty if there is no quarantine.
std::string quarantines_text(const recipe_row& row);

}  // namespace troupe::cli::doctor
