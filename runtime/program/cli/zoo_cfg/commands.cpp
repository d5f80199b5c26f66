#include "runtime/program/cli/zoo_cfg/commands.hpp"

#include <algorithm>
#include <filesystem>
#include <ostream>
#include <stdexcept>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/security/new_files.hpp"
#include "runtime/program/cli/zoo_cfg/document.hpp"
#include "runtime/program/cli/zoo_cfg/local_machine.hpp"
#include "runtime/program/cli/zoo_cfg/text.hpp"
#include "runtime/program/cli/zoo_cfg/translate.hpp"
#include "runtime/server/compose/plan_from_tree.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

/// The name decides only if the text has no key of either format, as when it is UTF-16.
bool is_zookeeper_file(const std::string& path, const std::string& contents) {
  return compose::is_zoo_cfg(contents) ||
         (path.ends_with(".cfg") && contents.find("components") == std::string::npos);
}

/// The id selects the server line, so the translation needs it before `--set` is applied.
std::optional<std::int64_t> id_from_settings(const std::vector<std::string>& assignments) {
  constexpr std::string_view prefix = "node.id=";
  std::optional<std::int64_t> id;
  for (const auto& assignment : assignments)
    if (assignment.starts_with(prefix)) id = to_integer(assignment.substr(prefix.size()));
  return id;
}

compose::load_result load_contents(const deployment_request& request, const std::string& contents,
                                   const surroundings& around) {
  local_machine host{around.variables};
  diagnostics report;
  translate_options options;
  options.id = id_from_settings(request.settings);
  options.has_peer_secret = sets_peer_secret(request.settings);
  auto translated = translate(request.path, contents, options, host, report);
  around.err << report.warnings_text();
  if (!translated) return {std::nullopt, report.errors().text()};
  return compose::load_tree(request.path, std::move(translated->deployment), report.errors(),
                            request.settings, around.variables, around.types, request.plugin_path,
                            compose::named_files::check, request.running);
}

/// Without `admins`, the admin policy trusts loopback clients, which ZooKeeper does not.
void warn_without_administrator(const compose::plan& plan, std::ostream& err) {
  const bool has_admins = std::ranges::any_of(plan.components, [](const auto& component) {
    return component.type->name == "gateway.http" && !component.options.list("admins").empty();
  });
  if (has_admins) return;
  err << harmless(plan.source)
      << ": warning: while access control is off and the ACL of / is open, every user of this "
         "machine can take a backup, which ignores ACLs; configure an administrator with `troupe "
         "migrate --out`, or see docs/operate/access-control.md\n";
}

/// Creates the files that do not yet exist with the same contents.
void write_secret_files(const local_machine& host, const std::string& directory) {
  std::vector<security::new_file> files;
  for (const auto& [name, contents] : host.secrets()) {
    const auto existing = host.read(directory + '/' + name);
    if (!existing || *existing != contents) files.push_back({name, {}, contents, true});
  }
  if (!files.empty()) security::create_files(directory, files);
}

}  // namespace

std::optional<compose::load_result> load(const deployment_request& request,
                                         std::optional<std::string> contents,
                                         const surroundings& around) {
  if (!contents) {
    // A pipe can be read only once, and that is left to the reader of deployment files.
    std::error_code ignored;
    if (!std::filesystem::is_regular_file(request.path, ignored)) return std::nullopt;
    auto bytes = local_machine{around.variables}.read(request.path);
    if (!bytes) return std::nullopt;
    contents = std::move(*bytes);
  }
  if (!is_zookeeper_file(request.path, *contents)) return std::nullopt;
  auto loaded = load_contents(request, *contents, around);
  if (loaded.value && !request.running) warn_without_administrator(*loaded.value, around.err);
  return loaded;
}

command_spec& declare_convert(command_spec& program, convert_request& request) {
  auto& command =
      *program.add_subcommand("convert", "Convert a zoo.cfg to a deployment file, and print it");
  command.example("convert /etc/zookeeper/conf/zoo.cfg > troupe.yaml");
  command.add_option("ZOO_CFG", request.deployment.path, "ZooKeeper's configuration file")
      ->local_path()
      ->required();
  command
      .add_option("--secrets-dir", request.secrets_dir,
                  "Write the deployment's password and certificate files to this directory; "
                  "existing files are not overwritten")
      ->type_name("DIR")
      ->local_path()
      ->check([](const std::string& word) {
        return word.empty() ? "the name is empty; name a directory" : "";
      });
  return command;
}

int convert(const convert_request& request, standalone_workplace& at, const surroundings& around) {
  const auto& path = request.deployment.path;
  const auto directory = request.secrets_dir.value_or("/etc/troupe/secrets");
  local_machine host{around.variables, directory};
  const auto contents = host.read(path);
  if (!contents || !is_zookeeper_file(path, *contents)) {
    at.err << "troupe: "
           << (contents ? path + " is not a zoo.cfg; name the file that sets ZooKeeper's dataDir"
                        : contents.error().message)
           << '\n';
    return exit_usage;
  }
  if (const auto loaded = load_contents(request.deployment, *contents, around); !loaded.value) {
    at.err << loaded.errors;
    return exit_usage;
  }
  // The first translation has named files in memory, so that the check could read them.
  diagnostics report;
  const auto translated = translate(path, *contents, {}, host, report);
  if (!translated) {
    at.err << report.errors().text();
    return exit_usage;
  }
  try {
    if (request.secrets_dir) write_secret_files(host, directory);
  } catch (const std::invalid_argument& conflict) {
    at.err << "troupe: " << conflict.what()
           << ", and differs or cannot be read; move it away first\n";
    return exit_usage;
  }
  if (!request.secrets_dir && !host.secrets().empty()) {
    at.err << "troupe: warning: the deployment names password or certificate files in " << directory
           << ", which were not written; add --secrets-dir " << directory << '\n';
  }
  at.show.text("yaml", formatted("# Written by `troupe convert` from {}.\n# `troupe describe TYPE` "
                                 "explains the options.\n\n{}",
                                 harmless(host.absolute(path)), to_yaml(translated->deployment)));
  return exit_ok;
}

}  // namespace troupe::cli::zoo_cfg
