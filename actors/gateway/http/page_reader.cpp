#include "actors/gateway/http/page_reader.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/sdk/removable_metrics.hpp>

namespace troupe::http {
namespace {

using clearance = page_reader::clearance;

/// `readers` is a value of `sdk::readers_label`.
bool is_among_readers(const page_reader& reader, std::string_view readers) {
  const bool is_path = readers.starts_with('/');
  if (is_path && reader.granted == clearance::grants)
    return reader.policy->would_grant(reader.caller, permission_read, readers);
  return reader.granted >=
         (is_path || readers == sdk::client_readers ? clearance::client : clearance::admin);
}

/// Returns the size of `line` if `wanted` is missing. A label's value can contain any text.
std::size_t find_outside_quotes(std::string_view line, std::string_view wanted, std::size_t from) {
  if (line.find(wanted, from) == std::string_view::npos) return line.size();
  bool is_quoted = false;
  for (auto at = from; at < line.size(); at += line[at] == '\\' ? 2U : 1U) {
    if (!is_quoted && line.substr(at).starts_with(wanted)) return at;
    if (line[at] == '"') is_quoted = !is_quoted;
  }
  return line.size();
}

/// Returns the number of removed objects.
std::size_t remove_hidden(const page_reader& reader, std::vector<health::named_object>& objects) {
  return std::erase_if(objects,
                       [&](const auto& object) { return !is_among_readers(reader, object.path); });
}

/// Returns the ending for the message of a recipe's finding.
std::string visible_names(const page_reader& reader, const std::string& detail,
                          const std::vector<health::named_object>& objects) {
  const auto names = reader.granted >= clearance::client ? detail : health::objects_text(objects);
  return names.empty() ? "" : "; " + names;
}

}  // namespace

std::string page_reader::visible_series(std::string_view text) const {
  std::string visible;
  visible.reserve(text.size());
  const auto label = std::string{","} + sdk::readers_label + "=";
  while (!text.empty()) {
    const auto line = text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1);
    text.remove_prefix(line.size());
    const auto start = find_outside_quotes(line, label, 0);
    if (start == line.size()) {
      visible += line;
      continue;
    }
    const auto value = start + label.size();
    const auto end =
        std::min(find_outside_quotes(line, ",", value), find_outside_quotes(line, "}", value));
    if (end >= value + 2 && is_among_readers(*this, line.substr(value + 1, end - value - 2)))
      visible.append(line.substr(0, start)).append(line.substr(end));
  }
  return visible;
}

role::overview::report page_reader::visible_facts(role::overview::report report) const {
  for (auto& component : report.components) {
    std::erase_if(component.facts, [this](const auto& fact) {
      return fact.first.starts_with(health::object_fact_prefix) ||
             (granted < clearance::client && fact.first.starts_with(sdk::finding_detail_prefix));
    });
  }
  return report;
}

role::findings::report page_reader::with_names(role::findings::report report) const {
  for (auto& own : report.own.verdict.findings) {
    if (own.check != "recipe") continue;
    std::vector<health::named_object> objects;
    for (const auto& found : report.all)
      if (found.name == own.name && found.message == own.message) objects = found.objects;
    remove_hidden(*this, objects);
    own.message += visible_names(*this, own.detail, objects);
  }
  for (auto& found : report.all) {
    found.more_objects += remove_hidden(*this, found.objects);
    if (found.check == "recipe") found.message += visible_names(*this, found.detail, found.objects);
  }
  return report;
}

}  // namespace troupe::http
