#include "runtime/program/cli/security/init_command.hpp"

#include <memory>
#include <ostream>
#include <stdexcept>

#include <nlohmann/json.hpp>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>
#include <troupe/config/diagnostic.hpp>

#include "runtime/program/cli/backup/backup_input.hpp"
#include "runtime/program/cli/backup/rclone.hpp"
#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/security/init_security.hpp"
#include "runtime/program/cli/security/site.hpp"
#include "runtime/program/cli/security/site_steps.hpp"
#include "runtime/program/cli/shell_quote.hpp"
#include "runtime/server/offline/backup_file.hpp"

namespace troupe::cli::security {
namespace {

struct site_request {
  std::string directory;
  std::optional<std::string> members;
  std::optional<std::string> observers;
  std::vector<std::string> aliases;
  std::string rotate;
  std::string backup;
  std::optional<std::string> copy_to;
  std::optional<std::string> survivor;
  bool run_missed = false;
  std::uint32_t min_epoch = 0;
};

/// Loads all of the backup, so that a wrong file or key shows before any host is touched.
offline::backup_info verified_site_backup(const site_request& request,
                                          const backup::backup_input& input) {
  const auto key = std::filesystem::path{request.directory} / "disk.key";
  const auto info = input.named(
      offline::verify_backup(input.path(), std::filesystem::exists(key) ? key.string() : ""));
  if (!info)
    throw std::invalid_argument(formatted(
        "--restore: {}. Nothing was changed; name a valid backup, and check that {} has its key",
        harmless(info.error().message), key.string()));
  return *info;
}

std::optional<site_restore> requested_restore(const site_request& request,
                                              const backup::backup_input& input) {
  site_restore restore{.run_missed = request.run_missed, .min_epoch = request.min_epoch};
  if (request.survivor) {
    const auto hosts = parse_member_hosts("--survivor", *request.survivor);
    if (hosts.size() != 1)
      throw std::invalid_argument("--survivor takes one host; name the one with the newest data");
    restore.survivor = hosts.front();
  } else if (!request.backup.empty()) {
    const auto info = verified_site_backup(request, input);
    const auto id = info.source.stamp.ensemble;
    if (id != 0 && id != trial_ensemble) restore.ensemble = ensemble_id_text(id);
    restore.source_epoch = info.last.epoch();
    restore.backup_time_ms = info.source.stamp.time.ms;
    restore.backup_bytes = std::filesystem::file_size(input.path());
  } else if (!restore.run_missed && restore.min_epoch == 0) {
    return std::nullopt;
  } else {
    throw std::invalid_argument(
        "--run-missed and --min-epoch belong to a restore; add --restore or --survivor");
  }
  return restore;
}

site_change requested_change(const site_request& request, const backup::backup_input& input) {
  site_change change{.aliases = request.aliases, .rotates_secret = !request.rotate.empty()};
  const bool exists =
      std::filesystem::exists(std::filesystem::path{request.directory} / site_record);
  if (!exists && (change.rotates_secret || request.survivor))
    throw std::invalid_argument(config::quoted(request.directory) +
                                " is not a site; name the directory that `troupe init` has made");
  if (request.members)
    change.members = parse_member_hosts("--members", *request.members);
  else if (!exists)
    throw std::invalid_argument(config::quoted(request.directory) +
                                " has no members yet; name them, as in --members db-1,db-2,db-3");
  if (request.observers) {
    change.observers = *request.observers == "none"
                           ? std::vector<std::string>{}
                           : parse_member_hosts("--observers", *request.observers);
  }
  change.restore = requested_restore(request, input);
  return change;
}

/// Adds the EnvironmentFile of troupe-backup.service to the administrator's login.
void add_copy_target(const std::filesystem::path& directory, const std::string& target,
                     site_plan& plan) {
  std::string value;
  for (const char letter : target == "none" ? std::string{} : target) {
    if (std::string_view{"\"\\$`"}.find(letter) != std::string_view::npos) value += '\\';
    value += letter;
  }
  plan.files.insert(plan.files.end() - 1, {"admin/backup.env", {}, "COPY_TO=\"" + value + "\"\n"});
  const auto remotes = directory / "admin/rclone.conf";
  if (value.empty() || std::filesystem::exists(remotes)) return;
  plan.warnings.push_back(formatted(
      "the backup timer needs the remote of --copy-to; define it with `rclone config --config {}`",
      shell_quote(remotes)));
}

/// Lets the operator notice a wrong backup, which has no file name if it comes from a pipe.
void describe_site_backup(const site_restore& restore, nlohmann::ordered_json& object,
                          std::string& text) {
  auto& backup = object["backup"];
  text += formatted("The backup to restore has {} bytes", restore.backup_bytes);
  backup["bytes"] = restore.backup_bytes;
  if (!restore.ensemble.empty()) {
    text += ", from ensemble " + restore.ensemble;
    backup["ensemble"] = restore.ensemble;
  }
  if (restore.backup_time_ms > 0) {
    text += ", as of " + utc_text(restore.backup_time_ms);
    backup["time"] = utc_text(restore.backup_time_ms);
  }
  text += ".\n";
}

void print_site(const std::filesystem::path& directory, const site_change& change,
                const site_plan& plan, standalone_workplace& at) {
  const auto steps = steps_after_init(directory, change, plan);
  const auto& layout = plan.layout;
  std::string text = formatted("{}{}; the certificates are valid until {}.\n",
                               plan.earlier.members.empty() ? "Created " : "Updated ",
                               directory.string(), plan.expires);
  auto members = nlohmann::ordered_json::array();
  for (const auto& [id, host] : layout.members) {
    const bool observes = layout.observers.contains(id);
    members.push_back({{"id", id}, {"host", host}, {"observer", observes}});
    text += formatted("  {}: member {}{}", (directory / host).string(), id,
                      observes ? ", an observer\n" : "\n");
  }
  text += formatted("  {}: the administrator's login\n", (directory / "admin").string());
  text += formatted("  {}: the options of all members\n", (directory / "troupe.yaml").string());
  nlohmann::ordered_json object{{"directory", std::filesystem::absolute(directory).string()},
                                {"members", members},
                                {"expires", plan.expires},
                                {"next", steps.commands}};
  if (change.restore && change.restore->survivor.empty())
    describe_site_backup(*change.restore, object, text);
  at.show.record(object.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace),
                 text + steps.text);
  for (const auto& warning : plan.warnings)
    at.err << "troupe init: warning: " << warning << '\n';
}

int init_site(const site_request& request, standalone_workplace& at) {
  const std::filesystem::path directory = request.directory;
  try {
    const backup::backup_input input{request.backup};
    const auto change = requested_change(request, input);
    const auto lock = lock_directory(directory);
    auto plan = plan_site(directory, change);
    if (request.copy_to) add_copy_target(directory, *request.copy_to, plan);
    if (!request.backup.empty())
      replace_by_copy(directory / plan.founder / site_backup, input.path());
    for (const auto& file : plan.files)
      replace_file(directory, file);
    for (const auto& name : plan.obsolete)
      std::filesystem::remove(directory / name);
    print_site(directory, change, plan, at);
    return exit_ok;
  } catch (const std::invalid_argument& problem) {
    at.err << "troupe init: " << problem.what() << '\n';
    return exit_usage;
  }
}

void add_restore_options(command_spec& command, site_request& request) {
  auto* const restore =
      backup::add_file_name(command, "--restore", request.backup,
                            "Found a new ensemble from this backup, or from - for standard input; "
                            "--members may name other hosts")
          ->type_name("FILE");
  command
      .add_option("--survivor", request.survivor,
                  "Like --restore, but from the data of this member, after the loss of a majority")
      ->type_name("HOST")
      ->excludes(restore);
  command.add_flag("--run-missed", request.run_missed,
                   "For a planned move: hold no runs and no counters");
  command
      .add_option("--min-epoch", request.min_epoch,
                  "The minimum epoch of the restored data, after a restore without this site")
      ->between(1, 2'000'000'000);
}

}  // namespace

void declare_init(command_spec& program, const take_standalone_job& run) {
  if (program.find_subcommand("init") != nullptr) return;
  const auto request = std::make_shared<site_request>();
  auto& command = *program.add_subcommand(
      "init", "Create the deployment files, certificates and keys of a secure ensemble");
  command.example("init site --members db-1,db-2,db-3");
  command.example("init site");
  command.example("init site --members new-1,new-2,new-3 --restore monday.backup");
  command.footer("A later call renews all certificates, adds the new hosts of --members, and gives "
                 "all members your edits of DIR/troupe.yaml. Only --rotate replaces a secret.");
  command
      .add_option(
          "DIR", request->directory,
          "The directory for the CA, the members' directories and the administrator's login")
      ->local_path()
      ->required()
      ->check([](const std::string& word) {
        return word.empty() ? "the name is empty; name a directory" : "";
      });
  command
      .add_option("--members", request->members,
                  "The host names or IP addresses of all members, separated by commas (default: "
                  "those of the previous call)")
      ->type_name("HOSTS");
  command
      .add_option("--host", request->aliases,
                  "A further name or IP address by which clients reach the members, such as a "
                  "load balancer's; may be repeated (default: those of the previous call)")
      ->type_name("NAME")
      ->check(host_problem);
  command
      .add_option("--observers", request->observers,
                  "The members that do not vote, or `none` (default: those of the previous call)")
      ->type_name("HOSTS");
  command
      .add_option("--rotate", request->rotate,
                  "Replace a secret in two calls: the first adds the new one, and the second "
                  "retires the old one")
      ->type_name("SECRET")
      ->one_of({"peer-secret"});
  command
      .add_option("--copy-to", request->copy_to,
                  "The directory of an rclone remote to which the backup timer copies, or `none` "
                  "(default: that of the previous call)")
      ->type_name("REMOTE:PATH")
      ->check([](const std::string& word) {
        return word == "none" ? "" : backup::rclone_target_problem(word);
      });
  add_restore_options(command, *request);
  command.callback([request, run] {
    run([request](standalone_workplace& at) { return init_site(*request, at); });
  });
}

}  // namespace troupe::cli::security
