#include <troupe/base/health.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>

#include <troupe/base/ensemble_finding.hpp>
#include <troupe/base/text.hpp>

namespace troupe::health {

std::string_view name_of(severity level) {
  constexpr std::array names{"ok", "info", "unknown", "warning", "critical"};
  return names.at(static_cast<std::size_t>(level));
}

std::string full_text(const ensemble_finding& found) {
  return (found.member.value == 0 ? "" : formatted("member {}: ", found.member.value)) +
         found.message + (found.detail.empty() ? "" : "; " + found.detail);
}

void add_objects(std::vector<std::pair<std::string, std::string>>& facts, const std::string& name,
                 const std::vector<named_object>& objects) {
  add_objects(facts, name, objects, 0);
}

void add_objects(std::vector<std::pair<std::string, std::string>>& facts, const std::string& name,
                 const std::vector<named_object>& objects, std::size_t unnamed) {
  if (unnamed > 0) facts.emplace_back("finding_unnamed:" + name, std::to_string(unnamed));
  if (objects.empty()) return;
  facts.emplace_back("finding_named:" + name, std::to_string(objects.size()));
  facts.emplace_back("finding_detail:" + name, objects_text(objects));
  const auto prefix = std::string{object_fact_prefix} + name;
  for (std::size_t i = 0; i < std::min(objects.size(), max_named_objects); ++i) {
    const auto& [path, text, sentence] = objects[i];
    facts.emplace_back(prefix + ":" + path, text);
    if (!sentence.empty()) facts.emplace_back(prefix + ".sentence:" + path, sentence);
  }
}

std::string quantity(std::uint64_t count, std::string_view noun) {
  return formatted("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string objects_text(const std::vector<named_object>& objects) {
  constexpr std::size_t max_listed = 5;
  const auto listed = std::span{objects}.first(std::min(objects.size(), max_listed));
  const auto text = joined(listed, ", ", &named_object::text);
  return objects.size() > max_listed ? text + ", ..." : text;
}

}  // namespace troupe::health
