#include <troupe/base/health.hpp>

#include <algorithm>
#include <array>
#include <cstddef>

#include <troupe/base/ensemble_finding.hpp>

namespace troupe::health {

std::string_view name_of(severity level) {
  constexpr std::array names{"ok", "info", "unknown", "warning", "critical"};
  return names.at(static_cast<std::size_t>(level));
}

std::string full_text(const ensemble_finding& found) {
  return (found.member.value == 0 ? "" : "member " + std::to_string(found.member.value) + ": ") +
         found.message + (found.detail.empty() ? "" : "; " + found.detail);
}

void add_objects(std::vector<std::pair<std::string, std::string>>& facts, const std::string& name,
                 const std::vector<named_object>& objects) {
  if (objects.empty()) return;
  facts.emplace_back("finding_detail:" + name, objects_text(objects));
  const auto prefix = std::string{object_fact_prefix} + name + ":";
  for (std::size_t i = 0; i < std::min(objects.size(), max_named_objects); ++i)
    facts.emplace_back(prefix + objects[i].path, objects[i].text);
}

std::string objects_text(const std::vector<named_object>& objects) {
  constexpr std::size_t max_listed = 5;
  std::string text;
  for (std::size_t i = 0; i < std::min(objects.size(), max_listed); ++i)
    text += (i == 0 ? "" : ", ") + objects[i].text;
  return objects.size() > max_listed ? text + ", ..." : text;
}

}  // namespace troupe::health
