/// Sizes, durations and lists of members as the commands for operators print them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/base/ids.hpp>

namespace troupe::cli::doctor {

/// Rounds to a text such as `512B` or `1.5GiB`.
std::string size_text(double bytes);
/// Rounds down to a text such as `1 minute` or `6 days`.
std::string period_text(std::int64_t seconds);
/// Returns `1 warning` or `2 warnings`.
std::string count_text(std::int64_t count, const std::string& noun);
/// Returns `member 2` or `members 1, 3`.
std::string members_text(const std::vector<server_id>& members);

}  // namespace troupe::cli::doctor
