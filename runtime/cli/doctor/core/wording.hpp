/// Sizes, durations and lists of members as the commands for operators print them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/base/ids.hpp>

#include "runtime/cli/doctor/core/ensemble_state.hpp"

namespace troupe::cli::doctor {

/// Rounds to a text such as `512B` or `1.5GiB`.
std::string size_text(double bytes);
/// Rounds down to a text such as `1 minute` or `6 days`.
std::string period_text(std::int64_t seconds);
/// Returns `1 warning` or `2 warnings`.
std::string count_text(std::int64_t count, const std::string& noun);
/// Returns `member 2` or `members 1, 3`.
std::string members_text(const std::vector<server_id>& members);
/// Returns `the timer tick of /orders`.
std::string handler_text(const quarantine& entry);
/// Returns `plugin orders 1.2.0`, or `the recipe` for a built-in one.
std::string plugin_text(const quarantine& entry);
/// Merges equal texts into one such as `tick (parked) 15 times`, and keeps their order.
std::vector<std::string> count_repeats(const std::vector<std::string>& texts);

}  // namespace troupe::cli::doctor
