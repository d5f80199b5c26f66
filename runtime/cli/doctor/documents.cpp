#include "runtime/cli/doctor/documents.hpp"

#include <utility>

#include "runtime/cli/backup/support.hpp"

namespace troupe::cli::doctor {
namespace {

using backup::json;

/// The server waits 2.5 s for new reports, and then lists the previous ones.
constexpr std::int64_t max_report_age_ms = 5'000;

member_report::values read_values(const json& object) {
  member_report::values values;
  for (const auto& entry : object.items())
    values.emplace_back(entry.key(), entry.value().get<std::string>());
  return values;
}

member_report read_report(const json& from) {
  member_report report;
  report.plugins = read_values(from.at("plugins"));
  report.status = read_values(from.at("status"));
  report.truncated = from.value("truncated", false);
  for (const auto& component : from.at("components")) {
    report.components.push_back({.name = component.at("name"),
                                 .type = component.at("type"),
                                 .role = component.at("role"),
                                 .plugin = component.value("plugin", ""),
                                 .mount = component.value("mount", ""),
                                 .ready = component.at("ready"),
                                 .answered = component.at("answered"),
                                 .status = read_values(component.at("status"))});
  }
  return report;
}

member_state read_member(const json& from) {
  member_state member{.id = {from.at("id").get<std::uint32_t>()},
                      .connected = from.at("connected"),
                      .version = from.value("version", ""),
                      .sends_reports = from.contains("report")};
  if (member.connected && member.sends_reports &&
      from.at("report").at("age_ms").get<std::int64_t>() <= max_report_age_ms)
    member.report = read_report(from.at("report"));
  return member;
}

gap unreadable_answer(const json::exception& error) {
  return {gap::cause::failed, std::string{"the server's answer is invalid: "} + error.what()};
}

}  // namespace

void read_member_reports(std::string_view document, ensemble_state& state) {
  state.members.clear();
  state.differences.clear();
  try {
    const auto parsed = json::parse(document);
    for (const auto& member : parsed.at("members"))
      state.members.push_back(read_member(member));
    for (const auto& entry : parsed.at("differences"))
      state.differences.push_back({entry.at("message"), entry.at("advice")});
    if (state.members.empty())
      state.members_gap = {gap::cause::failed, "the server lists no member"};
  } catch (const json::exception& error) {
    state.members.clear();
    state.members_gap = unreadable_answer(error);
  }
}

void read_quarantines(std::string_view document, ensemble_state& state) {
  try {
    const auto parsed = json::parse(document);
    for (const auto& entry : parsed.at("quarantines")) {
      state.quarantines.push_back({entry.at("mount"),
                                   entry.at("plugin"),
                                   entry.at("version"),
                                   entry.at("kind"),
                                   entry.at("handler"),
                                   entry.at("cause"),
                                   entry.at("state"),
                                   {entry.at("member").get<std::uint32_t>()}});
    }
  } catch (const json::exception& error) {
    state.quarantines_gap = unreadable_answer(error);
  }
}

}  // namespace troupe::cli::doctor
