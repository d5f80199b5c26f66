// `troupe backup save`, `verify` and `restore`.
#include <exception>
#include <filesystem>
#include <fstream>
#include <memory>

#include <troupe/commands/times.hpp>

#include "runtime/cli/backup/commands.hpp"
#include "runtime/cli/backup/pending_file.hpp"
#include "runtime/cli/backup/support.hpp"
#include "runtime/cli/supersede_option.hpp"
#include "runtime/offline/backup_file.hpp"

namespace troupe::cli::backup {
namespace {

/// A mistyped name must not cost another file.
std::string save_target_problem(const std::string& file) {
  if (file == "-") return "name a file; `curl HOST:2180/commands/snapshot` writes to a pipe";
  std::error_code ignored;
  const auto status = std::filesystem::status(file, ignored);
  if (!std::filesystem::exists(status)) return "";
  if (!std::filesystem::is_regular_file(status))
    return harmless(file) + " is not a regular file; name the file to write";
  std::string start(8, '\0');
  std::ifstream{file, std::ios::binary}.read(start.data(), std::ssize(start));
  if (start == "troupesn" || std::filesystem::is_empty(file, ignored)) return "";
  return harmless(file) + " exists and is not a readable backup; remove it, or name another file";
}

int save_backup(const std::string& file, workplace& at) {
  pending_file output{std::filesystem::weakly_canonical(std::filesystem::absolute(file))};
  std::exception_ptr write_error;
  const auto write = [&](std::string_view bytes) {
    try {
      output.append(bytes);
    } catch (const std::exception&) {
      write_error = std::current_exception();
    }
    return !write_error;
  };
  const auto answer =
      at.with.native().call([&](client::session& session) { return session.backup(write); });
  if (write_error) std::rethrow_exception(write_error);
  if (!answer.ok()) return report_problem(at, "", answer.why);
  const auto info = offline::verify_backup_checksums(output.readable_path());
  if (!info) {
    throw_failure({"the server sent a corrupt backup (" + info.error().message + "). " + file +
                   " was not changed; check the server's disk and try again"});
  }
  output.commit();
  print_summary(at.show, {{"file", file},
                          {"zxid", to_string(info->last)},
                          {"bytes", output.size()},
                          {"encrypted", info->encrypted}});
  return exit_ok;
}

int print_verified_backup(const offline::restore_options& options, standalone_workplace& at) {
  const auto info = value_or_throw(offline::verify_backup(options.file, options.key_file));
  print_summary(at.show, {{"file", options.file},
                          {"zxid", to_string(info.last)},
                          {"znodes", info.znodes},
                          {"sessions", info.sessions},
                          {"encrypted", info.encrypted},
                          {"valid", true}});
  return exit_ok;
}

int print_restored_backup(const offline::restore_options& options, standalone_workplace& at) {
  const auto restored = value_or_throw(offline::restore_backup(options));
  print_summary(at.show, {{"data_dir", options.directory},
                          {"server", options.server.value},
                          {"zxid", to_string(restored.backup.last)},
                          {"znodes", restored.backup.znodes},
                          {"epoch", restored.epoch},
                          {"encrypted", !options.key_file.empty()}});
  return exit_ok;
}

void declare_restore(command_spec& parent, const std::shared_ptr<offline::restore_options>& options,
                     const runners& run) {
  auto& restore = *parent.add_subcommand("restore", "Create a data directory from a backup");
  add_file_name(restore, "FILE", options->file, "The backup")->required();
  add_file_name(restore, "--data-dir", options->directory, "A new or empty directory")
      ->type_name("DIR")
      ->required();
  restore.add_option("--id", options->server.value, "node.id of the server that will use DIR")
      ->between(1, 254)
      ->show_default();
  restore
      .add_option("--min-epoch", options->min_epoch,
                  "Raise the epoch at least to this; by default it grows by " +
                      std::to_string(offline::restore_epoch_gap))
      ->between(1, offline::max_restore_epoch);
  const auto supersede = std::make_shared<std::string>();
  add_supersede(restore, *supersede);
  add_key_file(restore, options->key_file);
  restore.footer(
      "For an ensemble, restore one member and start the others with empty directories.");
  restore.callback([options, supersede, run] {
    options->supersedes = parse_ensemble_id(*supersede).value_or(0);
    options->now = wall_time{wall_clock_ms()};
    run.offline("backup restore",
                [&](standalone_workplace& at) { return print_restored_backup(*options, at); });
  });
}

}  // namespace

void declare_backup(command_spec& program, const runners& run) {
  const auto options = std::make_shared<offline::restore_options>();
  auto& command = *program.add_subcommand("backup", "Save, verify or restore a backup");
  command.require_subcommand();

  auto& save = *command.add_subcommand("save", "Write a backup of a running server");
  add_file_name(save, "FILE", options->file, "An older backup is replaced only by a complete one")
      ->required()
      ->check(save_target_problem);
  save.callback([options, run] {
    run.online([&](workplace& at) { return save_backup(options->file, at); });
  });

  auto& verify = *command.add_subcommand("verify", "Load a backup and check all of it");
  add_file_name(verify, "FILE", options->file, "The backup")->required();
  add_key_file(verify, options->key_file);
  verify.callback([options, run] {
    run.offline("backup verify",
                [&](standalone_workplace& at) { return print_verified_backup(*options, at); });
  });

  declare_restore(command, options, run);
}

}  // namespace troupe::cli::backup
