#include "core/cron/schedule_rules.hpp"

#include <algorithm>
#include <array>
#include <variant>
#include <vector>

#include <troupe/base/text.hpp>

#include "core/cron/cron_field.hpp"
#include "core/cron/schedule.hpp"

namespace scheduler {

namespace {

/// A cron field in which a step restarts.
struct step_scope {
  std::string_view unit;       ///< What the field counts.
  std::string_view container;  ///< The period after which the field starts again.
  unsigned size;               ///< The number of units in that period, at most.
  std::string_view range;      ///< The field's values.
  bool has_interval;           ///< Whether `@every` has this unit.
};

constexpr std::array<step_scope, 6> step_scopes = {{{"second", "minute", 60, "0-59", true},
                                                    {"minute", "hour", 60, "0-59", true},
                                                    {"hour", "day", 24, "0-23", true},
                                                    {"day", "month", 31, "1-31", true},
                                                    {"month", "year", 12, "1-12", false},
                                                    {"weekday", "week", 7, "0-6", false}}};

/// A step after a range is not read as an interval, so it may be uneven.
std::string why_step_misleads(std::string_view element, const step_scope& scope) {
  const auto slash = element.find('/');
  if (slash == element.npos) return {};
  const auto step = parse_cron_value(element.substr(slash + 1), {"step", 1, ~0U}).value_or(1);
  const bool fits = step <= scope.size;
  if (fits && (element.contains('-') || scope.size % step == 0 || scope.unit == "weekday"))
    return {};
  auto text =
      troupe::formatted("\"{}\" does not mean every {} {}s, because a step starts again each {}; ",
                        element, step, scope.unit, scope.container);
  if (scope.has_interval)
    text += troupe::formatted("write @every {}{} for an even interval, or ", step,
                              scope.unit.substr(0, 1));
  return text + (fits ? troupe::formatted("give the step a range, such as {}/{}", scope.range, step)
                      : troupe::formatted("list the {}s that you mean", scope.unit));
}

/// Whether the field is a range of seven days, such as 1-7, which has each weekday once.
bool is_week_of_month(std::string_view day) {
  const auto first = troupe::take_number<unsigned>(day);
  return first && day.starts_with('-') &&
         troupe::parse_number<unsigned>(day.substr(1)) == *first + 6;
}

/// Whether a weekday is given by a number, apart from steps and the number after `#`.
bool has_weekday_number(std::string_view field) {
  const auto elements = cron_elements(field);
  return std::any_of(elements.begin(), elements.end(), [](std::string_view element) {
    return element.substr(0, element.find_first_of("/#")).find_first_of("0123456789") !=
           element.npos;
  });
}

std::string why_cron_misleads(std::vector<std::string_view> fields) {
  const bool has_seconds = fields.size() == 6;
  if (fields.size() == 5) fields.insert(fields.begin(), "0");
  if (fields.size() != 6) return {};  // A shorthand such as @daily.
  const auto hour = fields[2], day = fields[3], month = fields[4], weekday = fields[5];
  if (has_seconds && (hour == "?" || month == "?"))
    return "this looks like an AWS expression, which ends with the year, but the first of six "
           "fields is read as the seconds here; remove the last field";
  const bool like_quartz = day == "?" || weekday.find_first_of("#Ll") != weekday.npos;
  if (like_quartz && has_weekday_number(weekday))
    return troupe::formatted("in the weekday \"{}\", 1 is Monday, but in Quartz and AWS 1 is "
                             "Sunday; write names such as MON-FRI",
                             weekday);
  if (is_week_of_month(day) && weekday.find_first_of("*?") != 0)
    return "both day and weekday are restricted, so the job would fire when either matches; for "
           "the first Monday of a month write ? and MON#1, or else list the days with commas";
  for (std::size_t i = 0; i < fields.size(); ++i)
    for (const auto element : cron_elements(fields[i]))
      if (auto reason = why_step_misleads(element, step_scopes.at(i)); !reason.empty())
        return reason;
  return {};
}

}  // namespace

std::string why_schedule_misleads(std::string_view text) {
  const auto parsed = parse_schedule(text, {}, false);
  if (!parsed) return {};
  constexpr instant year_1973 = 100'000'000'000;
  if (const auto* once = std::get_if<single_schedule>(&*parsed);
      once != nullptr && once->at < year_1973)
    return troupe::formatted(
        "@at takes milliseconds since 1970; if you meant seconds, write @at {}000", once->at);
  if (!std::holds_alternative<cron_schedule>(*parsed)) return {};
  if (!next_after(*parsed, year_1973))
    return "no date matches it, so it never fires; correct the day and the month, or remove it";
  return why_cron_misleads(cron_words(text));
}

bool is_wildcard_schedule(std::string_view text) {
  const auto fields = cron_words(text);
  if (fields.size() < 5) return fields.size() == 1 && equal_ignoring_case(fields[0], "@hourly");
  const std::size_t minute = fields.size() == 5 ? 0 : 1;  // Six fields start with the second.
  return fields[minute].starts_with('*') || fields[minute + 1].starts_with('*');
}

}  // namespace scheduler
