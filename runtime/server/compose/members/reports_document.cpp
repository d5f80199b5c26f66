#include "runtime/server/compose/members/reports_document.hpp"

#include <utility>

#include <nlohmann/json.hpp>

namespace troupe::compose {
namespace {

using report_json = nlohmann::ordered_json;

report_json values_json(const member_report::values& values) {
  auto object = report_json::object();
  for (const auto& [name, value] : values)
    object[name] = value;
  return object;
}

report_json component_json(const member_report::component& component) {
  report_json object{{"name", component.name}, {"type", component.type}, {"role", component.role}};
  if (!component.plugin.empty()) object["plugin"] = component.plugin;
  if (!component.mount.empty()) object["mount"] = component.mount;
  if (!component.schema_hash.empty()) object["schema_hash"] = component.schema_hash;
  object["ready"] = component.ready;
  object["answered"] = component.answered;
  object["restarts"] = component.restarts;
  object["options"] = values_json(component.options);
  object["status"] = values_json(component.status);
  return object;
}

report_json member_json(const listed_member& member) {
  report_json object{{"id", member.id.value}, {"connected", member.connected}};
  const auto* const report = member.report;
  if (report == nullptr) return object;
  object["version"] = report->version;
  auto components = report_json::array();
  for (const auto& component : report->components)
    components.push_back(component_json(component));
  object["report"] = {{"age_ms", member.report_age.count()},
                      {"truncated", report->truncated},
                      {"plugins", values_json(report->plugins)},
                      {"status", values_json(report->status)},
                      {"components", std::move(components)}};
  return object;
}

report_json difference_json(const member_difference& difference) {
  auto values = report_json::array();
  for (const auto& [value, members] : difference.values) {
    auto ids = report_json::array();
    for (const auto member : members)
      ids.push_back(member.value);
    values.push_back({{"value", value}, {"members", std::move(ids)}});
  }
  return {{"kind", name_of(difference.kind)},
          {"subject", difference.subject},
          {"values", std::move(values)},
          {"message", difference.message()},
          {"advice", advice_for(difference.kind)}};
}

}  // namespace

blob reports_document(server_id self, const std::vector<listed_member>& members,
                      const std::vector<member_difference>& differences,
                      const std::string& quorum_risk) {
  report_json document{{"member", self.value},
                       {"members", report_json::array()},
                       {"differences", report_json::array()}};
  for (const auto& member : members)
    document["members"].push_back(member_json(member));
  for (const auto& difference : differences)
    document["differences"].push_back(difference_json(difference));
  if (!quorum_risk.empty()) document["quorum_risk"] = quorum_risk;
  return blob{document.dump(-1, ' ', false, report_json::error_handler_t::replace)};
}

}  // namespace troupe::compose
