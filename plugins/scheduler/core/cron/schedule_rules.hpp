/// The rules for a new schedule. A stored schedule keeps its meaning, so the parser applies none.
#pragma once

#include <string>
#include <string_view>

namespace scheduler {

/// Returns why a valid schedule would not do what it seems to say, and what to write instead.
/// Returns an empty text for any other schedule, also for an invalid one.
std::string why_schedule_misleads(std::string_view text);

/// Whether the minute or the hour starts with `*`. When the clocks go back, Debian's cron runs
/// only such jobs in the repeated hour.
bool is_wildcard_schedule(std::string_view text);

}  // namespace scheduler
