#include "runtime/program/cli/doctor/recipe_command.hpp"

#include <memory>
#include <ostream>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/doctor/core/recipe_table.hpp"
#include "runtime/program/cli/doctor/core/wording.hpp"
#include "runtime/program/cli/doctor/documents.hpp"
#include "runtime/program/cli/doctor/examination.hpp"
#include "runtime/program/cli/doctor/mount_commands.hpp"

namespace troupe::cli::doctor {
namespace {

using backup::json;

json data_version_json(const recipe_row& row) {
  auto offered = json::object();
  for (const auto& [member, version] : row.offered)
    offered[std::to_string(member.value)] = version;
  return {{"stored", row.data_version ? json(*row.data_version) : json{}},
          {"offered", offered},
          {"upgrade", row.upgrade.empty() ? json{} : json(row.upgrade)},
          {"obstacle", row.obstacle.empty() ? json{} : json(row.obstacle)}};
}

json recipe_json(const recipe_row& row, bool knows_quarantines) {
  auto versions = json::object();
  for (const auto& [member, version] : row.versions)
    versions[std::to_string(member.value)] = version;
  auto quarantines = knows_quarantines ? json::array() : json{};
  for (const auto& entry : row.quarantines) {
    quarantines.push_back({{"kind", entry.kind},
                           {"handler", entry.handler},
                           {"state", entry.state},
                           {"cause", entry.cause},
                           {"version", entry.version},
                           {"member", entry.member.value}});
  }
  return {{"mount", row.mount},
          {"name", row.name},
          {"type", row.type},
          {"plugin", row.plugin.empty() ? json{} : json(row.plugin)},
          {"versions", versions},
          {"bytes", row.bytes ? json(*row.bytes) : json{}},
          {"max_bytes", row.max_bytes ? json(*row.max_bytes) : json{}},
          {"quarantines", quarantines},
          {"data_version", data_version_json(row)}};
}

std::vector<std::string> recipe_cells(const recipe_row& row, bool knows_quarantines) {
  auto stored = row.bytes ? size_text(static_cast<double>(*row.bytes)) : "unknown";
  if (row.max_bytes) stored += " of " + size_text(static_cast<double>(*row.max_bytes));
  auto quarantines = quarantines_text(row);
  if (quarantines.empty()) quarantines = knows_quarantines ? "none" : "unknown";
  const auto plugin = row.plugin.empty() ? "" : row.plugin + " ";
  return {row.mount, row.name, row.type, plugin + versions_text(row), stored, quarantines};
}

int list_member_recipes(standalone_workplace& at) {
  const auto [state, mounts] = examine(at.connection());
  if (state.session_gap && state.members.empty()) {
    const auto text = harmless(state.session_gap->reason) + "; `troupe doctor` says what to do";
    if (state.session_gap->why == gap::cause::not_permitted) throw not_admitted(text);
    if (!state.asked) throw not_connected(text);
  }
  const auto warn = [&](const char* subject, const std::optional<gap>& missing) {
    if (missing)
      at.err << "troupe: " << subject << " are unknown: " << harmless(missing->reason)
             << "; `troupe doctor` says what to do\n";
  };
  warn("the versions, the sizes and other members' mounts", state.members_gap);
  warn(state.quarantines.empty() ? "the quarantines" : "further quarantines",
       state.quarantines_gap);

  std::vector<recipe_row> known;
  known.reserve(mounts.size());
  for (const auto& mount : mounts)
    known.push_back({mount.path, mount.component, mount.type});
  auto recipes = json::array();
  std::vector<std::vector<std::string>> cells;
  std::string data_versions;
  for (const auto& row : recipe_rows(state, std::move(known))) {
    recipes.push_back(recipe_json(row, !state.quarantines_gap));
    cells.push_back(recipe_cells(row, !state.quarantines_gap));
    if (const auto line = data_version_line(row); !line.empty())
      data_versions += harmless(line) + "\n";
  }
  auto text = aligned_table({"mount", "name", "type", "plugin", "stored", "quarantines"}, cells);
  if (!data_versions.empty()) text += "\n" + data_versions;
  at.show.record(backup::json_line({{"recipes", recipes}}), text);
  return exit_ok;
}

struct resume_options {
  std::string name;
  bool force = false;
};

/// Returns `exit_ok` if the ensemble can afford to lose a member to the resumed handler.
int check_quorum_for_resume(const std::string& name, workplace& at) {
  const auto reports =
      at.with.native().call([](client::session& native) { return native.member_reports(); });
  if (!reports.ok()) return backup::report_problem(at, name, reports.why);
  ensemble_state state;
  read_member_reports(reports.read.data.view(), state);
  const auto risk = state.members_gap ? state.members_gap->reason : state.quorum_risk;
  if (risk.empty()) return exit_ok;
  at.err << "troupe: " << harmless(name) << " is not resumed: " << harmless(risk)
         << ". A resumed handler can crash or stall another member. Start or replace any missing "
            "members and try again, or accept that risk with --force\n";
  return exit_refused;
}

int resume_recipe(const resume_options& options, workplace& at) {
  const auto& name = options.name;
  if (const auto code = options.force ? exit_ok : check_quorum_for_resume(name, at);
      code != exit_ok)
    return code;
  const auto answer =
      at.with.native().call([&](client::session& native) { return native.resume_recipe(name); });
  if (!answer.ok()) return backup::report_problem(at, name, answer.why);
  const auto document = json::parse(answer.read.data.view());
  std::vector<std::string> ended;
  for (const auto& entry : document.at("resumed")) {
    const quarantine found{entry.at("mount"), entry.at("plugin"), entry.at("version"),
                           entry.at("kind"), entry.at("handler")};
    ended.push_back(formatted("{} ({})", handler_text(found), plugin_text(found)));
  }
  std::string text;
  for (const auto& line : count_repeats(ended))
    text += formatted("Resumed {}\n", harmless(line));
  at.show.record(backup::json_line(document),
                 text.empty() ? harmless(name) + " has no quarantine\n" : text);
  return exit_ok;
}

}  // namespace

void declare_recipe(command_host& host) {
  if (host.root.find_subcommand("recipe") != nullptr) return;
  auto& group =
      *host.root.add_subcommand("recipe", "List recipes, end quarantines, or delete old data");
  group.require_subcommand();
  group.add_subcommand("list", "Show each mount's plugin and data versions, size and quarantines")
      ->example("recipe list")
      ->callback([take = host.take_standalone] { take(list_member_recipes); });

  const auto options = std::make_shared<resume_options>();
  auto& resume = *group.add_subcommand("resume", "End the quarantines of a recipe on all members");
  resume.example("recipe resume presence");
  resume.add_option("NAME", options->name, "The component's name, or its mount")->required();
  resume.add_flag("--force", options->force,
                  "Resume even if a missing voter puts the quorum at risk");
  resume.footer("Only for administrators. If the cause remains, the handler can crash or stall a "
                "member again.");
  resume.callback([take = host.take, options] {
    take([options](workplace& at) { return resume_recipe(*options, at); });
  });
  declare_mount_commands(group, host);
}

}  // namespace troupe::cli::doctor
