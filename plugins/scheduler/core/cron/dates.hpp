/// Local dates and times in a job's time zone.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/cron/time_zone.hpp"

namespace scheduler {

/// Formats milliseconds since the epoch in RFC 3339 form, such as 2026-11-22T00:30:00+01:00.
std::string local_time_text(const time_zone& zone, std::int64_t time_ms);
/// The same as YYYY-MM-DD.
std::string local_date_text(const time_zone& zone, std::int64_t time_ms);

/// Whether `text` is a date of the calendar, as YYYY-MM-DD or MM-DD.
bool is_skip_date(std::string_view text);

/// A job's `skip_dates`.
struct date_filter {
  time_zone zone = {};
  std::vector<std::string> dates = {};  ///< YYYY-MM-DD, or MM-DD for every year.

  [[nodiscard]] bool contains(std::int64_t time_ms) const;
  /// The first later time at which the local date can differ.
  [[nodiscard]] std::int64_t next_date_change(std::int64_t time_ms) const;
};

}  // namespace scheduler
