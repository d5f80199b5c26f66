#include "core/cron/schedule_warnings.hpp"

#include <algorithm>
#include <array>

#include <troupe/base/text.hpp>

#include "core/cron/cron_field.hpp"

namespace scheduler {

namespace {

using warning_list = std::vector<std::string>;

/// A cron field in which a step restarts.
struct step_scope {
  std::string_view unit;       ///< What the field counts.
  std::string_view container;  ///< The period after which the field starts again.
  unsigned size;               ///< The number of units in that period, at most.
  bool is_clock;               ///< Whether a step in the field is usually meant as an interval.
};

constexpr std::array<step_scope, 6> step_scopes = {{{"second", "minute", 60, true},
                                                    {"minute", "hour", 60, true},
                                                    {"hour", "day", 24, true},
                                                    {"day", "month", 31, false},
                                                    {"month", "year", 12, false},
                                                    {"weekday", "week", 7, false}}};

void check_step(std::string_view element, const step_scope& scope, warning_list& warnings) {
  const auto slash = element.find('/');
  if (slash == element.npos) return;
  const auto step = parse_cron_value(element.substr(slash + 1), {"step", 1, ~0U}).value_or(1);
  const bool is_range = element.find('-') != element.npos;
  if (step <= scope.size && (is_range || scope.size % step == 0 || scope.unit == "weekday")) return;
  const auto number = std::to_string(step);
  const std::string unit{scope.unit}, container{scope.container};
  auto text =
      troupe::formatted("\"{}\" does not mean every {} {}s, because a step starts again each {}",
                        element, number, unit, container);
  if (step > scope.size) text += troupe::formatted("; it matches one {} per {}", unit, container);
  if (scope.is_clock || scope.unit == "day")
    text += troupe::formatted("; for an even interval write @every {}{}", number, unit.front());
  else
    text += troupe::formatted("; list the {}s that you mean", unit);
  warnings.push_back(std::move(text));
}

/// Whether a weekday is given by a number, apart from steps and the number after `#`.
bool has_weekday_number(std::string_view field) {
  const auto elements = cron_elements(field);
  return std::any_of(elements.begin(), elements.end(), [](std::string_view element) {
    return element.substr(0, element.find_first_of("/#")).find_first_of("0123456789") !=
           element.npos;
  });
}

void check_cron(std::vector<std::string_view> fields, warning_list& warnings) {
  const bool has_seconds = fields.size() == 6;
  if (fields.size() == 5) fields.insert(fields.begin(), "0");
  if (fields.size() != 6) return;  // A shorthand such as @daily.
  const auto hour = fields[2], day = fields[3], month = fields[4], weekday = fields[5];
  if (has_seconds && (hour == "?" || month == "?"))
    warnings.emplace_back("this looks like an AWS expression, which ends with the year, but the "
                          "first of six fields is read as the seconds here; remove the last field");
  const bool like_quartz = day == "?" || weekday.find_first_of("#Ll") != weekday.npos;
  if (like_quartz && has_weekday_number(weekday))
    warnings.push_back(troupe::formatted("in the weekday \"{}\", 1 is Monday, but in Quartz and "
                                         "AWS 1 is Sunday; write names such as MON-FRI",
                                         weekday));
  if (day.find_first_of("*?") != 0 && weekday.find_first_of("*?") != 0)
    warnings.emplace_back(
        "both day and weekday are restricted, so the job fires when either "
        "matches; for the first Monday of a month write ? as the day and MON#1 as the weekday");
  for (std::size_t i = 0; i < fields.size(); ++i)
    for (const auto element : cron_elements(fields[i]))
      check_step(element, step_scopes[i], warnings);
}

}  // namespace

std::vector<std::string> schedule_warnings(std::string_view text, const schedule& parsed,
                                           instant now) {
  warning_list warnings;
  if (std::holds_alternative<cron_schedule>(parsed)) check_cron(cron_words(text), warnings);
  if (next_after(parsed, now)) return warnings;
  const auto* once = std::get_if<single_schedule>(&parsed);
  const std::string start = "the schedule never fires: ";
  constexpr instant year_1973 = 100'000'000'000;
  if (once == nullptr)
    warnings.push_back(start +
                       "no date in the next twelve years matches it; check the day and the month");
  else if (once->at < year_1973)
    warnings.push_back(troupe::formatted(
        "{}@at takes milliseconds since 1970; if you meant seconds, write @at {}000", start,
        once->at));
  else
    warnings.push_back(start + "its time is in the past; write a future time");
  return warnings;
}

}  // namespace scheduler
