#include "runtime/program/cli/migrate/steps.hpp"

#include <filesystem>
#include <initializer_list>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/migrate/administrator.hpp"
#include "runtime/program/cli/shell_quote.hpp"
#include "runtime/program/cli/zookeeper_package.hpp"

namespace troupe::cli::migrate {
namespace {

std::string command_line(std::initializer_list<std::string> words) {
  return joined(words, " ", shell_quote);
}

bool has_members(const step_context& context) {
  return context.deployment.find("peers") != nullptr;
}

std::string on_all(const step_context& context) {
  return has_members(context) ? " on all members" : "";
}

std::string owner_of(const service& unit) { return unit.user_name() + ':' + unit.group_name(); }

std::vector<std::string> zookeeper_commands(const step_context& context, const char* verb) {
  if (context.zookeeper_service.empty()) return {};
  return {command_line({"systemctl", verb, "--now", context.zookeeper_service})};
}

/// Deletes nothing, also when an earlier way back has left a directory with the new name. The
/// operator may have moved the directory away already.
std::string move_aside(const std::string& directory) {
  return formatted("{{ {} || {}; }}", command_line({"test", "!", "-e", directory}),
                   command_line({"mv", "-T", "--backup=numbered", directory, directory + ".old"}));
}

step review_step(const step_context& context) {
  std::vector<std::string> recipes;
  for (const auto& component : context.deployment.components)
    if (component.type->gives.name == "recipe") recipes.push_back(component.name);
  const auto port = [&](const char* name) {
    return sdk::to_string(context.deployment.find(name)->options.address("listen"));
  };
  const auto names = joined(recipes, ", ");
  return {formatted("Review {}/{}. Beyond ZooKeeper's settings, it has the native port {}{}{}. "
                    "Remove the recipes that you do not want, and `api: true` to close the API.",
                    context.unit.directory, deployment_file, port("native"),
                    context.deployment.find("http")->options.boolean("api")
                        ? formatted(" and the HTTP API on {}, through which clients can write",
                                    port("http"))
                        : "",
                    names.empty() ? "" : ", and these recipes below /troupe: " + names),
          {}};
}

step install_step(const step_context& context) {
  const auto& unit = context.unit;
  step install{formatted("Install the systemd unit{}.", on_all(context)), {}};
  if (unit.needs_surviving_user()) {
    install.text +=
        formatted(" Its user {} has the id of the user {}, and outlives ZooKeeper's package.",
                  surviving_user, zookeeper_user);
    install.commands.emplace_back(add_surviving_user);
  }
  std::error_code ignored;
  if (!std::filesystem::exists(context.deployment.data_dir, ignored)) {
    install.commands.push_back(
        command_line({"install", "-d", "-m", "750", "-o", unit.user_name(), "-g", unit.group_name(),
                      context.deployment.data_dir}));
  }
  for (const auto& path : context.files_to_chown)
    install.commands.push_back(command_line({"chown", owner_of(unit), path}));
  install.commands.push_back(command_line(
      {"install", "-m", "644", "-b", unit.directory + '/' + unit_file, "/etc/systemd/system/"}));
  install.commands.emplace_back("systemctl daemon-reload");
  return install;
}

step verify_step(const step_context& context) {
  const auto& unit = context.unit;
  const auto& native = context.deployment.find("native")->options.address("listen");
  step verify{
      context.imported_dir.empty()
          ? "Check the log for import_finished, and take a first backup as the administrator."
          : "Check the log, and take a backup as the administrator.",
      {}};
  if (native.port == 0)
    verify.text += " Replace PORT with the port that the log shows for the component native.";
  verify.text += " Once you are sure that Troupe stays, restart the clients, because an imported "
                 "session's password follows from its id. After that restart, the way back expires "
                 "every session.";
  const auto server = native.port == 0 ? native.host + ":PORT" : sdk::to_string(native);
  verify.commands = {
      command_line({"journalctl", "-u", unit_file}),
      formatted("export TROUPE_AUTH=\"$({})\"",
                command_line({"cat", unit.directory + '/' + login_file})),
      command_line({unit.program, "--server", server, "status"}),
      command_line({unit.program, "--server", server, "backup", "save", "migrated.backup"})};
  return verify;
}

/// For a server that already runs Troupe.
step restart_step(const step_context& context) {
  const auto& data_dir = context.deployment.data_dir;
  step restart{"Restart Troupe with the new files",
               {command_line({"systemctl", "stop", unit_file})}};
  std::error_code missing;
  if (!std::filesystem::equivalent(context.imported_dir, data_dir, missing)) {
    restart.text += ", and move its data";
    restart.commands.push_back(move_data_command(context.imported_dir, data_dir));
  }
  restart.text += has_members(context) ? ", one member at a time." : ".";
  restart.text += " If Troupe runs in another way than by this unit, stop it first. If the unit "
                  "has overrides, check that the deployment has their settings, and remove them.";
  restart.commands.push_back(command_line({"systemctl", "enable", "--now", unit_file}));
  return restart;
}

}  // namespace

std::vector<step> switch_steps(const step_context& context) {
  std::vector<step> steps;
  if (has_members(context)) {
    steps.push_back(
        {formatted("Run `troupe migrate` on every other member. Each gets its own administrator "
                   "password, unless you first copy {} into its --out directory.",
                   login_file),
         {}});
  }
  steps.push_back(review_step(context));
  steps.push_back(install_step(context));
  if (context.has_trial)
    steps.push_back({"Stop `troupe follow`. Its clients move to ZooKeeper's members.", {}});
  if (context.imported_dir.empty()) {
    steps.push_back(
        {formatted("Stop ZooKeeper{}, and keep it from starting again.", on_all(context)),
         zookeeper_commands(context, "disable")});
    steps.push_back({formatted("Start Troupe{}. It imports ZooKeeper's data.", on_all(context)),
                     {command_line({"systemctl", "enable", "--now", unit_file})}});
  } else {
    steps.push_back(restart_step(context));
  }
  steps.push_back(verify_step(context));
  return steps;
}

std::vector<step> way_back_steps(const step_context& context) {
  const auto& deployment = context.deployment;
  const bool is_ensemble = has_members(context);
  const auto snapshots = deployment.zookeeper_data_dir + "/version-2";
  const auto exported = deployment.zookeeper_data_dir + "/exported";
  std::vector<step> steps;
  steps.push_back({is_ensemble ? "Stop Troupe on all members, the leader last." : "Stop Troupe.",
                   {command_line({"systemctl", "disable", "--now", unit_file})}});
  steps.push_back({is_ensemble ? "Export on the former leader, and copy the new directory to the "
                                 "same path on the other members."
                               : "Export the data.",
                   {command_line({context.unit.program, "export", deployment.data_dir,
                                  "--zookeeper", exported})}});
  steps.back().text += " If access control is on, the command lists the znodes that would be open, "
                       "and needs --drop-access-control.";
  for (const auto& component : deployment.components) {
    if (!component.options.has("encryption_key_file")) continue;
    const auto keys =
        std::filesystem::path{deployment.data_dir} / component.options.text("encryption_key_file");
    steps.back().commands.back() += ' ' + command_line({"--encryption-key-file", keys.string()});
  }

  step replace{
      formatted("If the export succeeded, replace ZooKeeper's files{}.", on_all(context)),
      // Without an export, the first command fails, and nothing is moved.
      {formatted("ls {}/snapshot.*", shell_quote(exported + "/version-2")), move_aside(snapshots)}};
  std::error_code missing;
  if (!deployment.zookeeper_log_dir.empty() &&
      !std::filesystem::equivalent(deployment.zookeeper_log_dir, deployment.zookeeper_data_dir,
                                   missing))
    replace.commands.push_back(move_aside(deployment.zookeeper_log_dir + "/version-2"));
  replace.commands.push_back(command_line({"mv", "-T", exported + "/version-2", snapshots}));
  replace.commands.push_back(command_line({"chown", "-R", owner_of(context.unit), snapshots}));
  replace.commands.push_back(move_aside(deployment.data_dir));
  steps.push_back(replace);
  steps.push_back(
      {formatted("If that succeeded, start ZooKeeper{}, with its unchanged zoo.cfg{} Security "
                 "settings that you have added to the deployment no longer apply. Imported "
                 "sessions continue, and those that Troupe has opened expire.",
                 on_all(context),
                 is_ensemble ? " and myid. If you have changed the members since, correct "
                               "the server.N lines first."
                             : "."),
       zookeeper_commands(context, "enable")});
  return steps;
}

}  // namespace troupe::cli::migrate
