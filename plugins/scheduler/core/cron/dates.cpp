#include "core/cron/dates.hpp"

#include <algorithm>
#include <chrono>

#include <absl/time/time.h>

namespace scheduler {

namespace {

constexpr std::size_t year_prefix_size = 5;  // "YYYY-"

std::chrono::seconds whole_seconds(std::int64_t time_ms) {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::milliseconds{time_ms});
}

}  // namespace

std::string local_time_text(const time_zone& zone, std::int64_t time_ms) {
  return absl::FormatTime("%E4Y-%m-%dT%H:%M:%S%Ez", absl::FromUnixMillis(time_ms), zone.rules());
}

std::string local_date_text(const time_zone& zone, std::int64_t time_ms) {
  return absl::FormatTime("%E4Y-%m-%d", absl::FromUnixMillis(time_ms), zone.rules());
}

bool is_skip_date(std::string_view text) {
  // 2000 is a leap year, so 02-29 is valid.
  const auto date = (text.size() == 5 ? "2000-" : "") + std::string{text};
  absl::Time time;
  return absl::ParseTime("%E4Y-%m-%d", date, &time, nullptr) && date.front() != '-' &&
         local_date_text({}, absl::ToUnixMillis(time)) == date;
}

bool date_filter::contains(std::int64_t time_ms) const {
  if (dates.empty()) return false;
  const auto date = local_date_text(zone, time_ms);
  const auto yearly = std::string_view{date}.substr(year_prefix_size);
  return std::ranges::any_of(dates,
                             [&](const auto& skip) { return skip == date || skip == yearly; });
}

std::int64_t date_filter::next_date_change(std::int64_t time_ms) const {
  const auto utc = whole_seconds(time_ms);
  const auto period = zone.at(utc.count());
  const std::chrono::seconds offset{period.offset};
  const std::chrono::seconds midnight =
      std::chrono::floor<std::chrono::days>(utc + offset) + std::chrono::days{1} - offset;
  return std::min<std::int64_t>(midnight.count(), period.end) * 1000;
}

}  // namespace scheduler
