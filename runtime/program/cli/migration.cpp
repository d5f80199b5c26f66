#include "runtime/program/cli/migration.hpp"

#include <malloc.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <ostream>
#include <string_view>

#include <troupe/commands/exit_codes.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/program/cli/own_directory.hpp"
#include "runtime/program/cli/readiness.hpp"
#include "runtime/server/compose/plan.hpp"
#include "runtime/server/offline/import_notes.hpp"
#include "runtime/server/offline/new_directory.hpp"
#include "runtime/server/offline/zookeeper/export.hpp"
#include "runtime/server/offline/zookeeper/import.hpp"

namespace troupe::cli {
namespace {

namespace migration = offline::zookeeper;
using run_command = std::function<void(const std::string&, const standalone_job&)>;

migration::reporter report_to(std::ostream& err) {
  return {[&err](const std::string& step) { err << harmless(step) << '\n'; },
          [&err](const std::string& text) { err << "warning: " << harmless(text) << '\n'; }};
}

std::string empty_path_problem(const std::string& word) {
  return word.empty() ? "the name is empty; write a path" : "";
}

const char* digest_status(const migration::import_summary& summary) {
  return summary.digest_verified ? "verified" : "not verified";
}

int import_offline(migration::import_options options, standalone_workplace& at) {
  if (!options.key_file.empty()) options.key_file = std::filesystem::absolute(options.key_file);
  const auto foreign = check_own_directory(options.data_dir);
  const auto summary = foreign ? result<migration::import_summary>{*foreign}
                               : migration::import_directory(options, report_to(at.err));
  if (!summary) {
    at.err << "troupe import: " << harmless(summary.error().message) << '\n';
    return exit_failure;
  }
  at.show.pairs({{"server", std::to_string(summary->server.value)},
                 {"mode", summary->is_member ? "ensemble" : "standalone"},
                 {"zxid", to_string(summary->last)},
                 {"znodes", std::to_string(summary->znodes)},
                 {"sessions", std::to_string(summary->sessions)},
                 {"snapshot", summary->snapshot},
                 {"transactions", std::to_string(summary->transactions)},
                 {"digest", digest_status(*summary)}});
  return exit_ok;
}

int export_offline(const migration::export_options& options, standalone_workplace& at) {
  const auto summary = migration::export_directory(options, report_to(at.err));
  if (!summary) {
    at.err << "troupe export: " << harmless(summary.error().message) << '\n';
    return exit_failure;
  }
  at.show.pairs({{"zxid", to_string(summary->last)},
                 {"epoch", std::to_string(summary->epoch)},
                 {"znodes", std::to_string(summary->znodes)},
                 {"sessions", std::to_string(summary->sessions)},
                 {"snapshot", summary->snapshot}});
  return exit_ok;
}

void declare_import(command_spec& program, const run_command& run) {
  const auto options = std::make_shared<migration::import_options>();
  const auto id = std::make_shared<std::optional<std::int64_t>>();
  auto& command = *program.add_subcommand(
      "import", "Create a data directory from the files of a stopped ZooKeeper server");
  command.example("import /var/lib/zookeeper --data-dir /var/lib/troupe");
  command.add_option("ZOOKEEPER_DATA_DIR", options->zookeeper_data_dir, "The dataDir of zoo.cfg")
      ->local_path()
      ->required()
      ->check(empty_path_problem);
  command.add_option("--log-dir", options->zookeeper_log_dir, "The dataLogDir of zoo.cfg")
      ->type_name("DIR")
      ->not_empty()
      ->local_path();
  command.add_option("--data-dir", options->data_dir, "The new directory for node.data_dir")
      ->type_name("DIR")
      ->local_path()
      ->required()
      ->check(empty_path_problem);
  command.add_option("--id", *id, "The server's node.id (default: the id in the file myid, or 1)")
      ->between(1, 254);
  command.add_flag("--standalone", options->standalone,
                   "Import an ensemble member's data for use by a single server");
  command
      .add_option("--encryption-key-file", options->key_file,
                  "Encrypt the new directory with the key in this file")
      ->type_name("FILE")
      ->not_empty()
      ->local_path();
  command.add_flag("--ignore-digest", options->ignore_digest,
                   "Warn instead of failing if the tree does not match ZooKeeper's digest");
  command.add_flag(
      "--allow-missing-log", options->allow_missing_log,
      "Warn instead of failing if the transaction log seems to be missing; this can lose writes");
  command.callback([=] {
    if (id->has_value()) options->server = server_id{static_cast<std::uint32_t>(id->value_or(0))};
    run("import", [&](standalone_workplace& at) { return import_offline(*options, at); });
  });
}

void declare_export(command_spec& program, const run_command& run) {
  const auto options = std::make_shared<migration::export_options>();
  auto& command = *program.add_subcommand(
      "export", "Write a stopped server's data as a snapshot that ZooKeeper starts from");
  command.example("export /var/lib/troupe --zookeeper /var/lib/zookeeper-new");
  command.add_option("DATA_DIR", options->source, "A Troupe data directory, or a backup file")
      ->local_path()
      ->required()
      ->check(empty_path_problem);
  command
      .add_option("--zookeeper", options->zookeeper_data_dir,
                  "The directory to write to, for use as dataDir in zoo.cfg")
      ->type_name("DIR")
      ->local_path()
      ->required()
      ->check(empty_path_problem);
  command
      .add_option("--encryption-key-file", options->key_file,
                  "The key file, if the data is encrypted")
      ->type_name("FILE")
      ->local_path();
  command.add_flag("--drop-access-control", options->drop_access_control,
                   "Export although access control is on; only ACLs then protect the znodes");
  command.callback([=] {
    run("export", [&](standalone_workplace& at) { return export_offline(*options, at); });
  });
}

migration::reporter report_to_log() {
  return {[](const std::string& step) {
            sdk::log::info("import_progress", {{"step", step}});
            notify_service_manager("EXTEND_TIMEOUT_USEC=300000000");
          },
          [](const std::string& text) { sdk::log::warning("import_warning", {{"reason", text}}); }};
}

std::optional<failure> check_start_without_import(const compose::plan& deployment) {
  if (auto bad = migration::check_import_source(deployment.data_dir)) return bad;
  if (const auto options = import_options_of(deployment))
    return migration::check_expected_data(*options);
  if (!deployment.zookeeper_has_data) return {};
  return failure{"node.zookeeper_has_data needs a component of the type storage.wal; add one, or "
                 "remove the option"};
}

}  // namespace

void declare_migration_commands(command_spec& program, const run_command& run) {
  declare_import(program, run);
  declare_export(program, run);
}

result<migration::import_options> import_options_of(const compose::plan& deployment) {
  const auto* const storage = deployment.find_type("storage.wal");
  if (storage == nullptr)
    return failure{"node.zookeeper_data_dir needs a component of the type storage.wal; add one, or "
                   "remove the option"};
  migration::import_options options;
  options.zookeeper_data_dir = deployment.zookeeper_data_dir;
  options.zookeeper_log_dir = deployment.zookeeper_log_dir;
  options.allow_missing_log = deployment.zookeeper_allow_missing_log;
  options.expects_data = deployment.zookeeper_has_data;
  options.data_dir = deployment.data_dir;
  options.server = server_id{deployment.node_id};
  options.standalone = deployment.find_type("broadcast.zab") == nullptr;
  options.compress = storage->options.text("compression") == "zstd";
  if (storage->options.has("encryption_key_file"))
    options.key_file = storage->options.text("encryption_key_file");
  return options;
}

bool has_pending_import(const compose::plan& deployment) {
  if (deployment.zookeeper_data_dir.empty()) return false;
  std::error_code denied;
  const bool exists = std::filesystem::exists(deployment.zookeeper_data_dir + "/version-2", denied);
  return (exists || denied) &&
         !offline::has_identity(offline::system_machine(), deployment.data_dir);
}

std::optional<failure> import_from_zookeeper(const compose::plan& deployment) {
  if (deployment.zookeeper_data_dir.empty()) {
    const auto bad = check_start_without_import(deployment);
    return bad ? std::optional{failure{harmless(bad->message)}} : std::nullopt;
  }
  const auto options = import_options_of(deployment);
  if (!options) return options.error();
  const auto outcome = migration::import_at_start(*options, report_to_log());
  if (!outcome) return failure{harmless(outcome.error().message)};
  if (const auto& summary = *outcome) {
    sdk::log::info("import_finished", {{"zxid", to_string(summary->last)},
                                       {"znodes", summary->znodes},
                                       {"sessions", summary->sessions},
                                       {"digest", digest_status(*summary)}});
  }
  ::malloc_trim(0);
  return {};
}

}  // namespace troupe::cli
