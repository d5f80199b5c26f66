#include <algorithm>
#include <exception>
#include <memory>
#include <optional>
#include <ostream>
#include <sstream>

#include <troupe/base/text.hpp>
#include <troupe/version.hpp>

#include "runtime/program/cli/access/commands.hpp"
#include "runtime/program/cli/backup/commands.hpp"
#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/doctor/doctor_command.hpp"
#include "runtime/program/cli/doctor/recipe_command.hpp"
#include "runtime/program/cli/help/completion.hpp"
#include "runtime/program/cli/help/help_commands.hpp"
#include "runtime/program/cli/help/usage.hpp"
#include "runtime/program/cli/history/changes_command.hpp"
#include "runtime/program/cli/migrate/command.hpp"
#include "runtime/program/cli/migrate/follow.hpp"
#include "runtime/program/cli/migration.hpp"
#include "runtime/program/cli/parser.hpp"
#include "runtime/program/cli/reload_command.hpp"
#include "runtime/program/cli/security/init_command.hpp"
#include "runtime/program/cli/security/init_security.hpp"
#include "runtime/program/cli/shell/du_verb.hpp"
#include "runtime/program/cli/shell/top_verb.hpp"
#include "runtime/program/cli/supersede_option.hpp"
#include "runtime/program/cli/undo/undo_command.hpp"
#include "runtime/program/cli/zoo_cfg/commands.hpp"

namespace troupe::cli {

namespace {

/// `--name WORD`, any number of times; what stands behind WORD is not its own.
void add_repeated(command_spec& command, const std::string& name, const std::string& type_name,
                  std::vector<std::string>& values, const std::string& text) {
  command.add_option(name, values, text)->type_name(type_name);
}

void add_plugin_path(command_spec& command, std::vector<std::string>& directories) {
  add_repeated(command, "--plugin-path", "DIR", directories,
               "Search this directory for plugins first; may be repeated");
  command.get_option("--plugin-path")->local_path();
}

/// The arguments that name plugins where there is no deployment.
void add_plugins(command_spec& command, plugin_request& request) {
  add_repeated(command, "--plugin", "NAME|PATH", request.plugins,
               "Also load this plugin; may be repeated");
  command.get_option("--plugin")->local_path();
  add_plugin_path(command, request.directories);
}

/// The arguments that name a deployment, the same for `check` and `graph`.
void add_deployment(command_spec& command, deployment_request& request) {
  command.add_option("CONFIG", request.path, "Deployment file, or ZooKeeper's zoo.cfg")
      ->local_path()
      ->required();
  add_deployment_options(command, request);
}

/// What is wrong with an argument of `--auth`, which may be a secret; empty if nothing is.
std::string problem_of_identity(const std::string& words) {
  return words.find(':') == std::string::npos ? "write SCHEME:SECRET, such as digest:USER:PASSWORD"
                                              : "";
}

/// Without this check, the VALUE of `--set peers.secret VALUE` would be reported as a missing file.
std::string problem_of_setting(const std::string& setting) {
  if (setting.find('=') != std::string::npos) return {};
  // Any other word may be a secret.
  const bool is_option = setting.find('.') != std::string::npos &&
                         setting.find_first_not_of("abcdefghijklmnopqrstuvwxyz_.") ==
                             std::string::npos;
  return formatted(
      "a `=` and a value are missing{}; write one word, such as log.segment_bytes=1MiB",
      is_option ? " after " + setting : "");
}

std::string problem_of_timeout(const std::string& seconds) {
  const auto value = std::stod(seconds);
  return value >= 0.1 && value <= 86400 ? "" : "write a timeout between 100ms and 24h";
}

/// The commands that work on a tree, and their common options, which may stand before or behind
/// them.
void add_tree_commands(command_spec& app, tree_request& request,
                       const std::vector<command_module>& modules, const surroundings& around,
                       int& code) {
  app.add_option("--server", request.servers,
                 "A server's native port, or several separated by commas (default: $TROUPE_SERVER, "
                 "the members in $TROUPE_SECURITY_DIR/servers, "
                 "or 127.0.0.1:2190, or ports 2191 to 2193 if only those listen)")
      ->type_name("HOST:PORT")
      ->not_empty();
  app.add_flag("--json", request.json, "Print one JSON object per line instead of text");
  app.add_option("--timeout", request.timeout_s,
                 "The requested session timeout, and the time allowed to connect (default: 10s)")
      ->seconds()
      ->check(problem_of_timeout);
  add_repeated(
      app, "--auth", "SCHEME:SECRET", request.identities,
      "Log in, for example with digest:USER:PASSWORD; may be repeated (default: $TROUPE_AUTH)");
  app.get_option("--auth")->check(problem_of_identity);
  security::declare_token_file(app, request.token_file);
  security::declare_tls_flags(app, request.tls);
  add_verbs(app, [&](const job& wanted) { code = work_on_tree(request, wanted, around); });
  app.find_subcommand("status")->callback([&] { code = show_status(request, around); });
  const auto keeps_going = std::make_shared<bool>(false);
  auto& shell_command =
      *app.add_subcommand("shell", "Run commands in one session, from a terminal or a pipe");
  shell_command.example("shell --server db-1:2190");
  shell_command.add_flag(
      "--keep-going", *keeps_going,
      "Continue a script after a failed line, and exit with the last line's code");
  shell_command.callback(
      [&, keeps_going] { code = be_shell(request, modules, *keeps_going, around); });
}

/// The options of the commands that work on a tree stand for all; these commands have no use for
/// them.
void refuse_tree_options(command_spec& app, const std::string& command, bool allows_json = false) {
  std::vector<std::string> options{"--server", "--json", "--timeout", "--auth", "--token-file"};
  options.insert(options.end(), security::tls_flag_names.begin(), security::tls_flag_names.end());
  for (const auto& option : options)
    if (app.get_option(option)->given() && !(allows_json && option == "--json"))
      throw usage_error(
          formatted("this option was not expected: {} ({} does not use this option; leave it out)",
                    option, command));
}

void add_run(command_spec& app, deployment_request& request, bool& is_temporary,
             const surroundings& around, int& code) {
  auto& command = *app.add_subcommand("run", "Start a server from a deployment file");
  command.example("run /etc/troupe/troupe.yaml");
  command.example("run ensemble.yaml --set node.id=2");
  command.example("run --temporary");
  auto* const file = command.add_option(
      "CONFIG", request.path,
      "Deployment file, or ZooKeeper's zoo.cfg (default: a single server with all recipes on "
      "loopback, with its data in ./data)");
  file->local_path();
  add_deployment_options(command, request);
  command
      .add_flag("--temporary", is_temporary,
                "Start a server for tests: it keeps its data in memory, takes free loopback ports, "
                "prints them as one JSON line when it serves, and ends with its parent process")
      ->excludes(file);
  add_supersede(command, request.supersede);
  command.get_option("--supersede")->needs(file);
  command.callback([&, file] {
    refuse_tree_options(app, "run");
    code = file->given() ? run(request, around) : run_shipped(request, is_temporary, around);
  });
}

void add_describe(command_spec& app, describe_request& request, const surroundings& around,
                  int& code) {
  auto& command = *app.add_subcommand("describe", "Show the component types and their options");
  command.example("describe tree.znode");
  command.example("describe --all-options");
  auto* const type = command.add_option("TYPE", request.type,
                                        "The component type (default: list the loaded types)");
  auto* const format =
      command.add_option("--format", request.format, "The output format: text (default) or yaml");
  format->one_of({"text", "yaml"});
  auto* const all_options =
      command.add_flag("--all-options", request.all_options,
                       "Print a deployment file with every option of every loaded type");
  all_options->excludes(type)->excludes(format);
  auto* const json_schema =
      command.add_flag("--json-schema", request.json_schema,
                       "Print the JSON Schema of deployment files, for editors; without --plugin, "
                       "it covers every plugin in the search path");
  json_schema->excludes(type)->excludes(format)->excludes(all_options);
  add_plugins(command, request.plugins);
  command.get_option("--plugin-path")->needs_one_of({command.get_option("--plugin"), json_schema});
  command.callback([&] {
    refuse_tree_options(app, "describe");
    code = describe(request, around);
  });
}

void add_new_plugin(command_spec& app, new_plugin_request& request, const surroundings& around,
                    int& code) {
  auto& command =
      *app.add_subcommand("new-plugin", "Generate the source code and tests of a new recipe");
  command.example("new-plugin work_groups");
  command.add_option("NAME", request.name, "The plugin's name, such as work_groups")->required();
  command.add_option("--in", request.folder, "The parent directory in which to create NAME")
      ->type_name("DIR")
      ->local_path()
      ->show_default();
  command.callback([&] {
    refuse_tree_options(app, "new-plugin");
    code = new_plugin(request, around);
  });
}

/// Returns nothing if the line needs the commands of all plugins. `reserved` has the commands that
/// no plugin can replace.
std::optional<typed_command> single_command_of(const std::vector<std::string>& words,
                                               const command_info& reserved) {
  const auto line = read_typed_line(reserved, words);
  const bool is_reserved = line.path.size() > 1;
  if ((!is_reserved && line.positionals.empty()) || has_noun_as_path(line)) return std::nullopt;
  const std::string name = is_reserved ? line.path[1]->name : line.positionals.front();
  if (name == "check" || name == "help" || name == "shell" || name == completion_request)
    return std::nullopt;
  return typed_command{name, is_reserved};
}

/// A server process loads no command modules.
std::vector<command_module> modules_for(const std::vector<std::string>& words,
                                        const std::optional<typed_command>& only,
                                        const command_spec& program, const surroundings& around,
                                        std::ostream& warnings) {
  if (!around.loads_commands) return {};
  if (!words.empty() && (words.front() == "run" || words.front() == "--version")) return {};
  const auto built_in = [&program](command_host& host) {
    shell::declare_names(host.root);
    for (const auto& name : program.subcommand_names())
      if (host.root.find_subcommand(name) == nullptr) host.root.add_subcommand(name);
  };
  return load_command_modules(plugin::search_path::of_program({}, around.variables), only, built_in,
                              warnings);
}

int report(const parse_result& result, const surroundings& around) {
  const bool is_help = result.what == parse_result::kind::help;
  (is_help ? around.out : around.err) << result.report;
  return is_help ? exit_ok : exit_usage;
}

/// The commands to declare. Loading and declaring all of them takes longer than a short command.
enum class declared_commands { needed, all };

/// With `needed`, returns nothing, and has no effect, if the line selects no command that it can
/// run. The line may ask for help, have a mistake, or use a plugin's extension of another command.
std::optional<int> parse_and_do(const std::vector<std::string>& words, declared_commands declared,
                                const surroundings& around) {
  parser commands{"Troupe: a coordination service composed from actors", "troupe"};
  commands.set_version(formatted("troupe {}", troupe::version), "Print the version");
  auto& app = commands.root();
  int code = exit_ok;
  deployment_request deployment;
  describe_request description;
  plugin_request versions;
  std::string graph_format = "mermaid";
  tree_request tree;
  std::vector<command_module> modules;
  std::vector<file_checker> checkers;

  bool is_temporary = false;
  add_run(app, deployment, is_temporary, around, code);

  auto& check_command = *app.add_subcommand(
      "check", "Report the errors in a deployment file, a file of teams, or a plugin's job file");
  check_command.example("check /etc/troupe/troupe.yaml");
  add_deployment(check_command, deployment);
  check_command.callback([&] {
    refuse_tree_options(app, "check", true);
    code = check_file(deployment, checkers, tree, around);
  });

  auto& graph_command = *app.add_subcommand(
      "graph", "Print a diagram of a deployment's components and their connections");
  graph_command.example("graph /etc/troupe/troupe.yaml --format dot");
  add_deployment(graph_command, deployment);
  graph_command.add_option("--format", graph_format, "The output format: mermaid (default) or dot")
      ->one_of({"mermaid", "dot"});
  graph_command.callback([&] {
    refuse_tree_options(app, "graph");
    code = graph(deployment, graph_format, around);
  });

  zoo_cfg::convert_request conversion;
  zoo_cfg::declare_convert(app, conversion).callback([&] {
    refuse_tree_options(app, "convert", true);
    const auto work = [&](auto& at) { return zoo_cfg::convert(conversion, at, around); };
    code = work_standalone(tree, work, around);
  });

  add_describe(app, description, around, code);

  auto& version_command =
      *app.add_subcommand("version", "Show the versions of the program and its formats");
  version_command.example("version");
  add_plugins(version_command, versions);
  version_command.get_option("--plugin-path")->needs(version_command.get_option("--plugin"));
  version_command.callback([&] {
    refuse_tree_options(app, "version");
    code = version(versions, around);
  });

  declare_migration_commands(app, [&](const std::string& name, const standalone_job& wanted) {
    refuse_tree_options(app, name, true);
    code = work_standalone(tree, wanted, around);
  });

  new_plugin_request plugin;
  add_new_plugin(app, plugin, around, code);
  security::init_request keys;
  security::declare_init_security(app, keys).callback([&] {
    refuse_tree_options(app, "init-security", true);
    code = work_standalone(
        tree, [&](standalone_workplace& at) { return security::init_security(keys, at); }, around);
  });
  backup::declare_commands(app,
                           {[&](const job& wanted) { code = work_on_tree(tree, wanted, around); },
                            [&](const std::string& command, const standalone_job& wanted) {
                              refuse_tree_options(app, command, true);
                              code = work_standalone(tree, wanted, around);
                            },
                            [&](const auto& request) { return load_deployment(request, around); }});
  add_tree_commands(app, tree, modules, around, code);

  try {
    std::optional<typed_command> only;
    if (declared == declared_commands::needed)
      only = single_command_of(words, commands.describe_so_far());
    std::ostringstream warnings;
    modules = modules_for(words, only, app, around, warnings);
    if (only && !warnings.view().empty()) return std::nullopt;
    around.err << warnings.view();
    command_host host{
        app, [&](const job& wanted) { code = work_on_tree(tree, wanted, around); },
        [&](const standalone_job& wanted) { code = work_standalone(tree, wanted, around); },
        [&](file_checker checker) { checkers.push_back(std::move(checker)); }};
    for (const auto& declare : modules)
      declare(host);
    std::function<int()> deferred;
    if (!only || !only->is_reserved) {
      add_top_verb(app, host.take);
      add_du_verb(app, host.take);
      declare_reload(app, host.take_standalone);
      history::add_changes_verb(app, host.take);
      undo::declare_undo(app, host.take);
      access_control::declare_commands(app, host.take);
      doctor::declare_doctor(host);
      doctor::declare_recipe(host);
      security::declare_init(app, [&](const standalone_job& wanted) {
        refuse_tree_options(app, "init", true);
        code = work_standalone(tree, wanted, around);
      });
      migrate::declare_migrate(app, around, [&](const standalone_job& wanted) {
        refuse_tree_options(app, "migrate", true);
        code = work_standalone(tree, wanted, around);
      });
      migrate::declare_follow(app, [&](const deployment_request& request) {
        refuse_tree_options(app, "follow");
        code = migrate::follow(request, around);
      });
      const take_deferred defer = [&](std::function<int()> work) {
        refuse_tree_options(app, commands.selected().front());
        deferred = std::move(work);
      };
      declare_help(commands, defer, around.out, around.err);
      declare_completion(app, defer, around.out);
    }
    if (!words.empty() && words.front() == completion_request) {
      const bool wants_names = around.variables(server_names_variable) == "1";
      print_completions(commands, {words.begin() + 1, words.end()},
                        wants_names ? host.take : take_job{}, around.out);
      return exit_ok;
    }
    const auto result = commands.parse(words);
    if (result.what != parse_result::kind::parsed) {
      if (only && !commands.has_run_callback()) return std::nullopt;
      return report(result, around);
    }
    if (code == exit_refused)
      around.err << hint_for_noun_as_path(read_typed_line(commands.describe(), words));
    return deferred ? deferred() : code;
  } catch (const std::exception& problem) {
    around.err << "troupe: " << problem.what() << '\n';
    return exit_failure;
  }
}

}  // namespace

void add_set_option(command_spec& command, deployment_request& request) {
  add_repeated(command, "--set", "PATH=VALUE", request.settings,
               "Override one value of the file: COMPONENT.OPTION=VALUE, node.KEY=VALUE or "
               "runtime.KEY=VALUE; may be repeated");
  command.get_option("--set")->check(problem_of_setting);
}

void add_deployment_options(command_spec& command, deployment_request& request) {
  add_set_option(command, request);
  add_plugin_path(command, request.plugin_path);
}

int main_program(int argc, const char* const* argv, const surroundings& around) {
  const std::vector<std::string> words{argv + std::min(argc, 1), argv + argc};
  auto outcome = parse_and_do(words, declared_commands::needed, around);
  if (!outcome) outcome = parse_and_do(words, declared_commands::all, around);
  const int code = outcome.value_or(exit_failure);
  if (around.out.flush()) return code;
  around.err << "troupe: standard output could not be written, so the output is incomplete; check "
                "for a full disk or a closed pipe\n";
  return code == exit_ok ? exit_failure : code;
}

}  // namespace troupe::cli
