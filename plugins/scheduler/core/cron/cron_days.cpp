#include "core/cron/cron_days.hpp"

#include <array>
#include <string>

#include <troupe/base/text.hpp>

#include "core/cron/cron_field.hpp"

namespace scheduler {

namespace {

constexpr std::array<std::string_view, 7> weekday_names = {
    "SUNDAY", "MONDAY", "TUESDAY", "WEDNESDAY", "THURSDAY", "FRIDAY", "SATURDAY"};
constexpr cron_field day_field{"day", 1, 31};
constexpr cron_field weekday_field{"weekday", 0, 7, weekday_names, true};

constexpr std::uint64_t mask(unsigned bit) { return std::uint64_t{1} << bit; }

bool is_restricted(std::string_view field) { return field.front() != '*' && field.front() != '?'; }

bool ends_with_letter(std::string_view text, std::string_view letter) {
  return !text.empty() && equal_ignoring_case(text.substr(text.size() - 1), letter);
}

troupe::failure invalid_day(std::string_view element) {
  return {troupe::formatted(
      "\"{}\" in the field day is not understood; write L or L-1 to L-30 to count from the last "
      "day of the month, or LW or 1W to 31W for the nearest workday",
      element)};
}

/// Returns the Monday to Friday nearest to day `target`, in a month of `length` days.
unsigned nearest_workday(unsigned target, unsigned weekday_of_first, unsigned length) {
  const auto weekday = (weekday_of_first + target - 1) % 7;
  if (weekday == 6) return target == 1 ? 3 : target - 1;
  if (weekday == 0) return target == length ? target - 2 : target + 1;
  return target;
}

}  // namespace

troupe::result<cron_days> cron_days::parse(std::string_view day, std::string_view weekday) {
  TROUPE_CHECK(!day.empty() && !weekday.empty(),
               "the day or weekday field of a cron expression is empty");
  cron_days result;
  for (const auto element : cron_elements(day))
    if (auto error = result.add_day(element)) return *error;
  for (const auto element : cron_elements(weekday))
    if (auto error = result.add_weekday(element)) return *error;
  result.either_field_ = is_restricted(day) && is_restricted(weekday);
  return result;
}

std::optional<troupe::failure> cron_days::add_day(std::string_view element) {
  if (equal_ignoring_case(element, "L")) {
    days_before_last_ |= mask(0);
  } else if (equal_ignoring_case(element, "LW")) {
    nearest_workdays_ |= mask(0);
  } else if (equal_ignoring_case(element.substr(0, 2), "L-")) {
    const auto offset = parse_cron_value(element.substr(2), {"offset", 0, 30});
    if (!offset) return invalid_day(element);
    days_before_last_ |= mask(*offset);
  } else if (ends_with_letter(element, "W")) {
    const auto day = parse_cron_value(element.substr(0, element.size() - 1), day_field);
    if (!day) return invalid_day(element);
    nearest_workdays_ |= mask(*day);
  } else {
    const auto bits = parse_cron_field(element, day_field);
    if (!bits) return bits.error();
    days_ |= *bits;
  }
  return std::nullopt;
}

std::optional<troupe::failure> cron_days::add_weekday(std::string_view element) {
  const auto hash = element.find('#');
  if (hash == element.npos && !ends_with_letter(element, "L")) {
    const auto bits = parse_cron_field(element, weekday_field);
    if (!bits) return bits.error();
    weekdays_ |= (*bits | *bits >> 7) & 0x7f;
    return std::nullopt;
  }
  const bool is_last = hash == element.npos;
  const auto weekday =
      parse_cron_value(element.substr(0, is_last ? element.size() - 1 : hash), weekday_field);
  const auto nth =
      is_last ? std::optional{0U} : parse_cron_value(element.substr(hash + 1), {"week", 1, 5});
  if (!weekday || !nth) {
    return troupe::failure{
        troupe::formatted("\"{}\" in the field weekday is not understood; write FRI#1 to FRI#5 for "
                          "the first to fifth Friday of the month, or FRIL for the last",
                          element)};
  }
  nth_weekdays_ |= mask(7 * *nth + *weekday % 7);
  return std::nullopt;
}

bool cron_days::contains(std::chrono::sys_days date) const noexcept {
  const std::chrono::year_month_day civil{date};
  const auto day = static_cast<unsigned>(civil.day());
  const auto length =
      static_cast<unsigned>((civil.year() / civil.month() / std::chrono::last).day());
  const auto weekday = std::chrono::weekday{date}.c_encoding();
  const auto weekday_of_first = (weekday + 36 - day) % 7;

  bool by_day = (days_ & mask(day)) != 0 || (days_before_last_ & mask(length - day)) != 0;
  for (unsigned target = 0; !by_day && nearest_workdays_ != 0 && target <= length; ++target)
    by_day = (nearest_workdays_ & mask(target)) != 0 &&
             nearest_workday(target == 0 ? length : target, weekday_of_first, length) == day;
  const bool by_weekday = (weekdays_ & mask(weekday)) != 0 ||
                          (nth_weekdays_ & mask(7 * ((day + 6) / 7) + weekday)) != 0 ||
                          (day + 7 > length && (nth_weekdays_ & mask(weekday)) != 0);
  return either_field_ ? by_day || by_weekday : by_day && by_weekday;
}

}  // namespace scheduler
