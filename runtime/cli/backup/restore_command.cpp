// `troupe backup restore`.
#include <filesystem>
#include <memory>

#include <troupe/commands/times.hpp>

#include "runtime/cli/backup/commands.hpp"
#include "runtime/cli/backup/support.hpp"
#include "runtime/cli/commands.hpp"
#include "runtime/cli/supersede_option.hpp"
#include "runtime/offline/backup_file.hpp"

namespace troupe::cli::backup {
namespace {

struct restore_request {
  offline::restore_options options;
  deployment_request deployment;  ///< The path is empty without `--config`.
  std::uint32_t id = 0;           ///< 0 without `--id`.
  std::string supersede;
};

/// Takes the directory, the id and the format from the deployment, as its server will.
void adopt_deployment(const compose::plan& deployment, offline::restore_options& options) {
  const auto* const storage = deployment.find_type("storage.wal");
  if (storage == nullptr) {
    throw_failure({deployment.source + " has no component of the type storage.wal, so its server "
                                       "would not read a restored directory; add one"});
  }
  options.directory = std::filesystem::absolute(deployment.data_dir).lexically_normal().string();
  options.server = server_id{deployment.node_id};
  options.compress = storage->options.text("compression") == "zstd";
  options.directory_key_file = storage->options.has("encryption_key_file")
                                   ? storage->options.text("encryption_key_file")
                                   : "";
  if (options.key_file.empty()) options.key_file = *options.directory_key_file;
}

int run_restore(restore_request request, const runners& run, standalone_workplace& at) {
  auto& options = request.options;
  if (request.id != 0) options.server = server_id{request.id};
  if (!request.deployment.path.empty()) {
    if (request.id != 0)
      request.deployment.settings.push_back("node.id=" + std::to_string(request.id));
    const auto deployment = run.load(request.deployment);
    if (!deployment) return exit_usage;
    adopt_deployment(*deployment, options);
  }
  options.supersedes = parse_ensemble_id(request.supersede).value_or(0);
  options.now = wall_time{wall_clock_ms()};
  const auto restored = value_or_throw(offline::restore_backup(options));
  json summary{{"data_dir", options.directory}, {"server", options.server.value}};
  add_backup_source(summary, restored.backup);
  summary["znodes"] = restored.backup.znodes;
  summary["epoch"] = restored.epoch;
  summary["encrypted"] = !options.directory_key_file.value_or(options.key_file).empty();
  print_summary(at.show, summary);
  return exit_ok;
}

void check_restore_request(const restore_request& request) {
  const auto& deployment = request.deployment;
  if (deployment.path.empty() && request.options.directory.empty())
    throw usage_error(
        "name the server's deployment file with --config, or its data directory with --data-dir");
  if (!deployment.path.empty() && !request.options.directory.empty())
    throw usage_error("--config names the data directory; leave out --data-dir");
  if (deployment.path.empty() && !(deployment.settings.empty() && deployment.plugin_path.empty()))
    throw usage_error("--set and --plugin-path need --config");
}

}  // namespace

void declare_restore(command_spec& parent, const runners& run) {
  const auto request = std::make_shared<restore_request>();
  auto& options = request->options;
  auto& restore = *parent.add_subcommand("restore", "Create a data directory from a backup");
  restore.example("backup restore monday.backup --config /etc/troupe/troupe.yaml");
  add_file_name(restore, "FILE", options.file, "The backup")->required();
  add_file_name(restore, "--config", request->deployment.path,
                "The server's deployment file or zoo.cfg, which names its directory, id and key")
      ->type_name("FILE");
  add_deployment_options(restore, request->deployment);
  add_file_name(restore, "--data-dir", options.directory,
                "Instead of --config: the server's node.data_dir, new or empty")
      ->type_name("DIR");
  restore.add_option("--id", request->id, "The server's node.id (default: that of --config, or 1)")
      ->between(1, 254);
  restore
      .add_option("--min-epoch", options.min_epoch,
                  "The minimum epoch of the restored data; by default, the epoch grows by " +
                      std::to_string(offline::restore_epoch_gap))
      ->between(1, offline::max_restore_epoch);
  add_supersede(restore, request->supersede);
  add_key_file(restore, options.key_file);
  restore.footer(
      "For an ensemble, restore one member and start the others with empty directories.");
  restore.callback([request, run] {
    check_restore_request(*request);
    run.offline("backup restore",
                [&](standalone_workplace& at) { return run_restore(*request, run, at); });
  });
}

}  // namespace troupe::cli::backup
