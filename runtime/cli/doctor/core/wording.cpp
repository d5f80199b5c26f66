#include "runtime/cli/doctor/core/wording.hpp"

#include <algorithm>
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

std::string handler_text(const quarantine& entry) {
  if (entry.handler.starts_with("a "))  // A description such as "a message", not a name.
    return "the handler for " + entry.handler + " in " + entry.mount;
  return "the " + entry.kind + " " + entry.handler + " of " + entry.mount;
}

std::string plugin_text(const quarantine& entry) {
  return entry.plugin.empty() ? "the recipe" : "plugin " + entry.plugin + " " + entry.version;
}

std::vector<std::string> count_repeats(const std::vector<std::string>& texts) {
  std::vector<std::string> merged;
  for (auto text = texts.begin(); text != texts.end(); ++text) {
    if (std::find(texts.begin(), text, *text) != text) continue;
    const auto count = std::count(text, texts.end(), *text);
    merged.push_back(count == 1 ? *text : *text + " " + count_text(count, "time"));
  }
  return merged;
}

}  // namespace troupe::cli::doctor
