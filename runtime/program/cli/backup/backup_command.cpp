// `troupe backup`, and its subcommand `verify`.
#include <memory>

#include "runtime/program/cli/backup/backup_input.hpp"
#include "runtime/program/cli/backup/commands.hpp"
#include "runtime/program/cli/backup/support.hpp"
#include "runtime/server/offline/backup_file.hpp"

namespace troupe::cli::backup {
namespace {

struct verify_request {
  std::string file;
  std::string key_file;
};

int print_verified_backup(const verify_request& request, standalone_workplace& at) {
  const backup_input input{request.file};
  const auto info =
      value_or_throw(input.named(offline::verify_backup(input.path(), request.key_file)));
  json summary{{"file", request.file}};
  add_backup_source(summary, info);
  summary["znodes"] = info.znodes;
  summary["sessions"] = info.sessions;
  summary["encrypted"] = info.encrypted;
  summary["valid"] = true;
  print_summary(at.show, summary);
  return exit_ok;
}

void declare_verify(command_spec& parent, const runners& run) {
  const auto request = std::make_shared<verify_request>();
  auto& verify = *parent.add_subcommand("verify", "Load a backup and check all of it");
  verify.example("backup verify monday.backup");
  add_file_name(verify, "FILE", request->file, "The backup, or - for standard input")->required();
  add_key_file(verify, request->key_file);
  verify.callback([request, run] {
    run.offline("backup verify",
                [&](standalone_workplace& at) { return print_verified_backup(*request, at); });
  });
}

}  // namespace

void declare_backup(command_spec& program, const runners& run) {
  auto& command = *program.add_subcommand("backup", "Save, verify or restore a backup");
  command.require_subcommand();
  declare_save(command, run);
  declare_rotate(command, run);
  declare_verify(command, run);
  declare_restore(command, run);
}

}  // namespace troupe::cli::backup
