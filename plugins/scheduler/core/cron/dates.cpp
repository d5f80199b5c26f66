#include "core/cron/dates.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>

#include <absl/time/time.h>

namespace scheduler {

namespace {

constexpr std::size_t year_prefix_size = 5;  // "YYYY-"

std::chrono::seconds whole_seconds(std::int64_t time_ms) {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::milliseconds{time_ms});
}

}  // namespace

std::string local_time_text(const time_zone& zone, std::int64_t time_ms) {
  const auto time = absl::FromUnixMillis(time_ms);
  const auto local = zone.rules().At(time);
  if (local.cs.year() < 0 || local.cs.year() > 9999)
    return absl::FormatTime("%E4Y-%m-%dT%H:%M:%S%Ez", time, zone.rules());
  // Every assignment has such a text, and `FormatTime` is several times slower.
  const int year = static_cast<int>(local.cs.year()), offset_minutes = local.offset / 60;
  std::string text = offset_minutes < 0 ? "yyyy-mm-ddThh:mm:ss-hh:mm" : "yyyy-mm-ddThh:mm:ss+hh:mm";
  const auto put_two_digits = [&text](std::size_t position, int number) {
    text[position] = static_cast<char>('0' + (number / 10));
    text[position + 1] = static_cast<char>('0' + (number % 10));
  };
  put_two_digits(0, year / 100);
  put_two_digits(2, year % 100);
  put_two_digits(5, local.cs.month());
  put_two_digits(8, local.cs.day());
  put_two_digits(11, local.cs.hour());
  put_two_digits(14, local.cs.minute());
  put_two_digits(17, local.cs.second());
  put_two_digits(20, std::abs(offset_minutes) / 60);
  put_two_digits(23, std::abs(offset_minutes) % 60);
  return text;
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
