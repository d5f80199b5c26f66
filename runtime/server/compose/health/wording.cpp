#include "runtime/server/compose/health/wording.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

#include <troupe/base/text.hpp>

namespace troupe::health {

std::string text_in(const member_report::values& values, std::string_view name) {
  const auto found = std::ranges::find(values, name, &member_report::values::value_type::first);
  return found == values.end() ? std::string{} : found->second;
}

std::optional<std::int64_t> number_in(const member_report::values& values, std::string_view name) {
  return parse_number<std::int64_t>(text_in(values, name));
}

std::string size_text(double bytes) {
  constexpr std::array units{"B", "KiB", "MiB", "GiB"};
  std::size_t unit = 0;
  for (; bytes >= 1024 && unit + 1 < units.size(); ++unit)
    bytes /= 1024;
  return formatted("{:.{}f}{}", bytes, unit == 0 ? 0 : 1, units[unit]);
}

std::string period_text(std::int64_t seconds) {
  constexpr std::int64_t minute = 60, hour = 60 * minute, day = 24 * hour;
  if (seconds >= day) return count_text(seconds / day, "day");
  if (seconds >= hour) return count_text(seconds / hour, "hour");
  return seconds >= minute ? count_text(seconds / minute, "minute") : count_text(seconds, "second");
}

std::string count_text(std::int64_t count, const std::string& noun) {
  return formatted("{} {}{}", count, noun, count == 1 ? "" : "s");
}

}  // namespace troupe::health
