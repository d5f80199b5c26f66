#include "runtime/cli/doctor/core/wording.hpp"

#include <array>
#include <cstddef>
#include <sstream>

namespace troupe::cli::doctor {

std::string size_text(double bytes) {
  constexpr std::array units{"B", "KiB", "MiB", "GiB"};
  std::size_t unit = 0;
  for (; bytes >= 1024 && unit + 1 < units.size(); ++unit)
    bytes /= 1024;
  std::ostringstream text;
  text.precision(unit == 0 ? 0 : 1);
  text << std::fixed << bytes << units[unit];
  return text.str();
}

std::string period_text(std::int64_t seconds) {
  constexpr std::int64_t minute = 60, hour = 60 * minute, day = 24 * hour;
  if (seconds >= day) return count_text(seconds / day, "day");
  if (seconds >= hour) return count_text(seconds / hour, "hour");
  return seconds >= minute ? count_text(seconds / minute, "minute") : count_text(seconds, "second");
}

std::string count_text(std::int64_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

std::string members_text(const std::vector<server_id>& members) {
  std::string ids;
  for (const auto member : members)
    ids += (ids.empty() ? "" : ", ") + std::to_string(member.value);
  return (members.size() == 1 ? "member " : "members ") + ids;
}

}  // namespace troupe::cli::doctor
