#include "core/cron/cron.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>

#include "core/cron/cron_field.hpp"

namespace scheduler {

namespace {

constexpr int day_seconds = 86400;
constexpr std::int64_t twelve_years = std::int64_t{12} * 366 * day_seconds;

constexpr std::array<std::string_view, 12> month_words = {
    "JANUARY", "FEBRUARY", "MARCH",     "APRIL",   "MAY",      "JUNE",
    "JULY",    "AUGUST",   "SEPTEMBER", "OCTOBER", "NOVEMBER", "DECEMBER"};

constexpr std::array<std::array<std::string_view, 2>, 7> shorthands = {{
    {"@yearly", "0 0 1 1 *"},
    {"@annually", "0 0 1 1 *"},
    {"@monthly", "0 0 1 * *"},
    {"@weekly", "0 0 * * 0"},
    {"@daily", "0 0 * * *"},
    {"@midnight", "0 0 * * *"},
    {"@hourly", "0 * * * *"},
}};

troupe::failure not_an_expression(std::string_view text, std::size_t fields) {
  const std::string start = troupe::formatted("\"{}\" is not a cron expression; ", text);
  if (text.find("\xC2\xA0") != text.npos)
    return {start + "it has a no-break space (U+00A0), so type ordinary spaces"};
  return {
      troupe::formatted("{}{}write five fields (minute hour day month weekday), six with seconds "
                        "in front, or one of @hourly, @daily, @weekly, @monthly, @yearly",
                        start, fields == 7 ? "a year or a command is not supported, so " : "")};
}

/// The first bit at `from` or above; 64 if there is none.
unsigned first_bit(std::uint64_t bits, unsigned from) noexcept {
  if (from > 63) return 64;
  return static_cast<unsigned>(std::countr_zero(bits >> from << from));
}

bool has_bit(std::uint64_t bits, unsigned which) noexcept { return (bits >> which & 1) != 0; }

}  // namespace

troupe::result<cron> cron::parse(std::string_view text) {
  auto words = cron_words(text);
  for (const auto& [name, meaning] : shorthands)
    if (words.size() == 1 && equal_ignoring_case(words.front(), name)) words = cron_words(meaning);
  const bool has_seconds = words.size() == 6;
  if (words.size() == 5) words.insert(words.begin(), "0");
  if (words.size() != 6) return not_an_expression(text, words.size());
  const auto explained = [&](troupe::failure error) {
    if (has_seconds)
      error.message += ". With six fields, the first is the seconds; in an AWS expression, "
                       "remove the last field (the year)";
    return error;
  };
  const auto seconds = parse_cron_field(words[0], {"second", 0, 59});
  const auto minutes = parse_cron_field(words[1], {"minute", 0, 59});
  const auto hours = parse_cron_field(words[2], {"hour", 0, 23});
  const auto months = parse_cron_field(words[4], {"month", 1, 12, month_words});
  for (const auto* field : {&seconds, &minutes, &hours, &months})
    if (!*field) return explained(field->error());
  const auto days = cron_days::parse(words[3], words[5]);
  if (!days) return explained(days.error());
  cron result;
  result.seconds_ = *seconds;
  result.minutes_ = *minutes;
  result.hours_ = static_cast<std::uint32_t>(*hours);
  result.months_ = static_cast<std::uint32_t>(*months);
  result.days_ = *days;
  return result;
}

std::optional<int> cron::next_in_day(int second_of_day) const noexcept {
  auto hour = static_cast<unsigned>(second_of_day / 3600);
  auto minute = static_cast<unsigned>(second_of_day / 60 % 60);
  auto second = first_bit(seconds_, static_cast<unsigned>(second_of_day % 60));
  if (second > 59) {
    ++minute;
    second = first_bit(seconds_, 0);
  }
  if (const auto found = first_bit(minutes_, minute); found != minute) {
    minute = found;
    second = first_bit(seconds_, 0);
  }
  if (minute > 59) {
    ++hour;
    minute = first_bit(minutes_, 0);
    second = first_bit(seconds_, 0);
  }
  if (const auto found = first_bit(hours_, hour); found != hour) {
    hour = found;
    minute = first_bit(minutes_, 0);
    second = first_bit(seconds_, 0);
  }
  if (hour > 23) return std::nullopt;
  return static_cast<int>((hour * 60 + minute) * 60 + second);
}

std::optional<std::int64_t> cron::next(std::int64_t from, std::int64_t limit) const {
  using namespace std::chrono;
  const auto last = std::min(limit, from + twelve_years);
  auto day = floor<days>(sys_seconds{seconds{from}});
  auto in_day = static_cast<int>(from - duration_cast<seconds>(day.time_since_epoch()).count());
  while (true) {
    const auto day_begins = duration_cast<seconds>(day.time_since_epoch()).count();
    if (day_begins >= last) return std::nullopt;
    const year_month_day date{day};
    const auto month = static_cast<unsigned>(date.month());
    if (!has_bit(months_, month)) {
      day = sys_days{(date.year() / date.month() + months{1}) / 1};
      in_day = 0;
      continue;
    }
    if (days_.contains(day)) {
      if (const auto found = next_in_day(in_day)) {
        const auto result = day_begins + *found;
        if (result < last) return result;
        return std::nullopt;
      }
    }
    day += days{1};
    in_day = 0;
  }
}

bool cron::contains(std::int64_t local) const { return next(local, local + 1).has_value(); }

}  // namespace scheduler
