#include "runtime/program/cli/doctor/core/recipe_table.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/doctor/core/wording.hpp"

namespace troupe::cli::doctor {
namespace {

const member_report::component* recipe_at(const member_state& member, const std::string& mount) {
  if (!member.report) return nullptr;
  const auto& components = member.report->components;
  const auto found = std::ranges::find(components, mount, &member_report::component::mount);
  return found == components.end() ? nullptr : &*found;
}

void add_member(recipe_row& row, const member_state& member, bool leads) {
  const auto* const recipe = recipe_at(member, row.mount);
  if (recipe == nullptr) {
    row.versions[member.id] =
        member.report && !member.report->truncated ? "not mounted" : "unknown";
    return;
  }
  if (row.plugin.empty()) row.plugin = recipe->plugin;
  row.versions[member.id] =
      recipe->plugin.empty() ? member.version : text_in(member.report->plugins, recipe->plugin);
  if (recipe->ready)
    row.offered[member.id] = number_in(recipe->status, "data_version_offered").value_or(1);
  if (leads) {
    row.data_version = number_in(recipe->status, "data_version_stored");
    row.upgrade = text_in(recipe->status, "data_upgrade");
    row.obstacle = text_in(recipe->status, "data_upgrade_obstacle");
  }
  const auto* const tree = member.component("tree");
  if (tree == nullptr || (row.bytes && !leads)) return;
  row.bytes = number_in(tree->status, "mount_bytes:" + row.mount);
  row.max_bytes = number_in(tree->status, "mount_max_bytes:" + row.mount);
}

std::string versions_by_member(const std::map<server_id, std::string>& versions) {
  std::map<std::string, std::vector<server_id>> members_by_version;
  for (const auto& [member, version] : versions)
    members_by_version[version].push_back(member);
  if (members_by_version.empty()) return "unknown";
  if (members_by_version.size() == 1) return members_by_version.begin()->first;
  return joined(members_by_version, ", ", [](const auto& entry) {
    return formatted("{} ({})", entry.first, joined(entry.second, ", ", &server_id::value));
  });
}

}  // namespace

std::vector<recipe_row> recipe_rows(const ensemble_state& state, std::vector<recipe_row> known) {
  auto rows = std::move(known);
  for (const auto& member : state.members) {
    if (!member.report) continue;
    for (const auto& component : member.report->components) {
      if (!component.mount.empty() &&
          std::ranges::find(rows, component.mount, &recipe_row::mount) == rows.end())
        rows.push_back({component.mount, component.name, component.type});
    }
  }
  std::ranges::sort(rows, {}, &recipe_row::mount);
  const auto* const leader = state.leader();
  for (auto& row : rows) {
    for (const auto& member : state.members)
      add_member(row, member, &member == leader);
    std::ranges::copy_if(state.quarantines, std::back_inserter(row.quarantines),
                         [&](const quarantine& entry) { return entry.mount == row.mount; });
  }
  return rows;
}

std::string versions_text(const recipe_row& row) { return versions_by_member(row.versions); }

std::string data_version_line(const recipe_row& row) {
  std::map<server_id, std::string> offers;
  auto highest = row.data_version.value_or(1);
  for (const auto& [member, version] : row.offered) {
    offers[member] = std::to_string(version);
    highest = std::max(highest, version);
  }
  if (highest == 1 && row.upgrade.empty()) return {};
  return formatted("{}: data version {}; offered: {}{}{}", row.mount,
                   row.data_version ? std::to_string(*row.data_version) : "unknown",
                   versions_by_member(offers),
                   row.upgrade.empty() ? "" : "; upgrade " + row.upgrade,
                   row.obstacle.empty() ? "" : ": " + row.obstacle);
}

std::string quarantines_text(const recipe_row& row) {
  std::vector<std::string> entries;
  for (const auto& entry : row.quarantines) {
    const bool is_mixed = std::ranges::any_of(row.versions, [&](const auto& member) {
      return member.second != entry.version && member.second != "unknown";
    });
    const auto version = is_mixed && !entry.version.empty() ? " in " + entry.version : "";
    entries.push_back(formatted("{} ({}{})", entry.handler, entry.state, version));
  }
  return joined(count_repeats(entries), ", ");
}

}  // namespace troupe::cli::doctor
