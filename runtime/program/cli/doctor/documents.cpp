#include "runtime/program/cli/doctor/documents.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/backup/support.hpp"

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
                      .version = from.value("version", "")};
  if (member.connected && from.contains("report") &&
      from.at("report").at("age_ms").get<std::int64_t>() <= max_report_age_ms)
    member.report = read_report(from.at("report"));
  return member;
}

quarantine read_quarantine(const json& from, const member_report::component& recipe,
                           const member_state& member) {
  return {recipe.mount,
          recipe.plugin,
          text_in(member.report->plugins, recipe.plugin),
          from.at("kind"),
          from.at("handler"),
          from.at("cause"),
          from.at("state"),
          {from.at("member").get<std::uint32_t>()},
          from.at("member_back"),
          from.at("expires"),
          from.at("notice")};
}

void add_quarantine(quarantine entry, ensemble_state& state) {
  if (entry.cause == "stall" && !entry.member_back) state.open_stalls.push_back(entry);
  const bool is_known = std::ranges::any_of(state.quarantines, [&](const quarantine& known) {
    return known.notice == entry.notice && known.mount == entry.mount && known.state == entry.state;
  });
  if (!is_known && entry.state != "delayed") state.quarantines.push_back(std::move(entry));
}

/// Each member reports the quarantines of its own plugin versions. A member that has yet to catch
/// up with the leader may not know that one has ended.
void collect_quarantines(ensemble_state& state) {
  const bool has_leader = state.leader() != nullptr;
  for (const auto& member : state.members) {
    if (!member.report || (has_leader && member.status("broadcast", "serving") == "false"))
      continue;
    for (const auto& component : member.report->components) {
      for (const auto& [name, value] : component.status)
        if (name.starts_with("quarantine:"))
          add_quarantine(read_quarantine(json::parse(value), component, member), state);
    }
  }
}

/// The last report of a member that is down says nothing about the file that it will start with.
bool is_among_connected(const json& difference, const ensemble_state& state) {
  const auto is_connected = [&](const json& id) {
    const auto* const member = state.find({id.get<std::uint32_t>()});
    return member != nullptr && member->connected;
  };
  const auto& values = difference.at("values");
  return std::count_if(values.begin(), values.end(), [&](const json& value) {
           return std::any_of(value.at("members").begin(), value.at("members").end(), is_connected);
         }) > 1;
}

}  // namespace

void read_member_reports(std::string_view document, ensemble_state& state) {
  state.members.clear();
  state.differences.clear();
  state.quarantines.clear();
  state.open_stalls.clear();
  try {
    const auto parsed = json::parse(document);
    for (const auto& member : parsed.at("members"))
      state.members.push_back(read_member(member));
    for (const auto& entry : parsed.at("differences"))
      if (is_among_connected(entry, state))
        state.differences.push_back({entry.at("message"), entry.at("advice")});
    state.quorum_risk = parsed.value("quorum_risk", "");
    collect_quarantines(state);
    if (state.members.empty())
      state.members_gap = {gap::cause::failed, "the server's report lists no member"};
  } catch (const json::exception& error) {
    state.members.clear();
    state.members_gap = {gap::cause::failed,
                         formatted("the server's answer is invalid: {}", error.what())};
  }
}

}  // namespace troupe::cli::doctor
