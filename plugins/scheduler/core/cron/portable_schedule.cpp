#include "core/cron/portable_schedule.hpp"

#include <algorithm>

#include <troupe/base/quantities.hpp>
#include <troupe/base/text.hpp>

#include "core/cron/cron_field.hpp"

namespace scheduler {
namespace {

/// Whether a valid duration has only whole numbers, from the largest unit to the smallest.
bool is_portable_interval(std::string_view text) {
  for (const std::string_view unit : {"d", "h", "m", "s", "ms"}) {
    const auto digits = std::min(text.find_first_not_of("0123456789"), text.size());
    const auto term = text.substr(0, text.find_first_of("0123456789", digits));
    if (term.substr(digits) == unit) text.remove_prefix(term.size());
  }
  return text.empty();
}

}  // namespace

std::string portable_schedule(std::string text) {
  const auto words = cron_words(text);
  if (words.size() != 2) return text;
  if (equal_ignoring_case(words[0], "@at")) {
    if (const auto time = troupe::read_time(words[1])) return troupe::formatted("@at {}", time->ms);
  } else if (equal_ignoring_case(words[0], "@every") && !is_portable_interval(words[1])) {
    constexpr std::chrono::seconds second{1};
    const auto period = troupe::read_duration(words[1]);
    if (period && (*period % second).count() == 0)
      return troupe::formatted("@every {}s", *period / second);
  }
  return text;
}

}  // namespace scheduler
