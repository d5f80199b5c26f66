#include <algorithm>
#include <filesystem>
#include <fstream>
#include <ostream>
#include <sstream>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/access/policy_file.hpp"
#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/migration.hpp"
#include "runtime/program/cli/run.hpp"
#include "runtime/program/cli/shipped_file.hpp"
#include "runtime/program/cli/temporary_server.hpp"
#include "runtime/program/cli/zoo_cfg/commands.hpp"
#include "runtime/server/compose/file_hashes.hpp"
#include "runtime/server/compose/findings.hpp"
#include "runtime/server/compose/graph.hpp"
#include "runtime/base/config/secret_values.hpp"

namespace troupe::cli {

namespace {

/// In `--set peers.secret= VALUE`, VALUE is a word of its own, and takes the place of the file.
bool path_may_be_secret(const deployment_request& request) {
  const auto continues_secret = [&](const std::string& setting) {
    return !config::find_secret_values({}, formatted("{} {}", setting, request.path)).empty();
  };
  std::error_code ignored;
  return std::ranges::any_of(request.settings, continues_secret) &&
         !std::filesystem::exists(request.path, ignored);
}

/// The plan, or nothing after its errors are printed.
/// @param contents of the file, which only `check` has read already: a pipe can be read only once.
std::optional<compose::plan> load(const deployment_request& request, const surroundings& around,
                                  const std::optional<std::string>& contents = {}) {
  if (!contents && path_may_be_secret(request)) {
    around.err << "troupe: the deployment file was not found (its name is not shown, because it "
                  "may be part of a secret); check the path, and write each --set PATH=VALUE as "
                  "one word\n";
    return std::nullopt;
  }
  if (auto translated = zoo_cfg::load(request, contents, around)) {
    around.err << translated->errors;
    return std::move(translated->value);
  }
  auto result = contents ? compose::load_text(request.path, *contents, request.settings,
                                              around.variables, around.types, request.plugin_path,
                                              compose::named_files::check, request.running)
                         : compose::load_file(request.path, request.settings, around.variables,
                                              around.types, request.plugin_path,
                                              compose::named_files::warn, nullptr, request.missing);
  if (!result.value) around.err << result.errors;
  if (result.value && result.value->data_dir.starts_with('~'))
    around.err << "troupe: warning: node.data_dir is the existing directory ./"
               << result.value->data_dir
               << ", not one in the home directory; move it to the home directory and "
                  "use its full path, or start the path with ./\n";
  return std::move(result.value);
}

/// Reads a file, a pipe, or stdin for "-". Stops after more than any format permits.
std::optional<std::string> read_contents(const std::string& path) {
  constexpr std::size_t max_bytes = 16 << 20;
  std::ifstream file{path == "-" ? "/dev/stdin" : path, std::ios::binary};
  std::string contents(max_bytes, '\0');
  file.read(contents.data(), static_cast<std::streamsize>(contents.size()));
  if (!file.is_open() || file.bad()) return std::nullopt;
  contents.resize(static_cast<std::size_t>(file.gcount()));
  return contents;
}

/// Adds what a running server's plan has beyond the file.
void prepare_to_run(const deployment_request& request, compose::plan& deployment) {
  for (auto& component : deployment.components)
    if (!request.supersede.empty() && component.type->name == "broadcast.local")
      component.options.set("supersede", request.supersede);
  compose::hash_named_files(deployment);
}

/// Loads the file of a running server as `troupe check` does, with the arguments of `troupe run`.
compose::load_result load_again(deployment_request request, const surroundings& around,
                                const std::vector<plugin::loaded_plugin>& running) {
  std::error_code unreadable;
  // A pipe has been emptied by the start, and reading it again could block for ever.
  const auto contents = std::filesystem::is_regular_file(request.path, unreadable)
                            ? read_contents(request.path)
                            : std::nullopt;
  if (!contents)
    return {std::nullopt, request.path + ": error: the server cannot read this file, or it is not "
                                         "a regular file; check its path and permissions\n"};
  request.running = &running;
  std::ostringstream text;
  auto edited = load(request, {around.types, {}, {}, around.variables, text, text}, contents);
  if (edited) prepare_to_run(request, *edited);
  return {std::move(edited), text.str()};
}

int serve(const deployment_request& request, compose::plan& deployment, const surroundings& around,
          temporary_server* temporary = nullptr) {
  prepare_to_run(request, deployment);
  return run_deployment(
      deployment, [&](const auto& running) { return load_again(request, around, running); },
      temporary);
}

/// Adds the settings whose options the user has not set. They come last, because errors number the
/// settings.
void add_default_settings(deployment_request& request, const std::vector<std::string>& defaults) {
  for (const auto& setting : defaults) {
    const auto option = setting.substr(0, setting.find('=') + 1);
    const auto sets_option = [&](const std::string& given) { return given.starts_with(option); };
    if (std::ranges::none_of(request.settings, sets_option)) request.settings.push_back(setting);
  }
}

/// For a file that is no deployment: returns the exit code for `--set` or `--plugin-path`.
std::optional<int> refuse_settings(const deployment_request& request, std::ostream& err) {
  if (request.settings.empty() && request.plugin_path.empty()) return std::nullopt;
  err << "troupe: " << (request.settings.empty() ? "--plugin-path" : "--set")
      << " applies only to a deployment file, so " << request.path
      << " was checked as written; leave out the option\n";
  return exit_usage;
}

int check_teams_file(const std::string& path, const std::string& text, standalone_workplace& at) {
  const auto file = access_control::read_policy_file(path, text);
  if (!file.errors.empty()) {
    at.err << file.errors.text();
    return exit_usage;
  }
  at.show.record(R"({"statements":)" + std::to_string(file.statements.size()) + '}',
                 harmless(path) + ": ok as a file of teams; `troupe auth apply --dry-run` also "
                                  "checks its names and paths against a server\n");
  return exit_ok;
}

int check(const deployment_request& request, const std::optional<compose::plan>& deployment,
          bool json, printer& show, const surroundings& around) {
  if (!deployment) return exit_usage;
  for (const auto& line : compose::warning_lines(*deployment))
    around.err << harmless(line) << '\n';
  // A rehearsal needs as much memory as the server, which is too much for every check of a file.
  const std::string unchecked = has_pending_import(*deployment)
                                    ? "ZooKeeper's data was not checked; run `troupe migrate "
                                      "--check` with its zoo.cfg before the switch"
                                    : "";
  if (json) {
    if (!unchecked.empty()) around.err << "troupe: warning: " << unchecked << '\n';
    std::vector<std::vector<std::string>> components;
    for (const auto& component : deployment->components)
      components.push_back({component.name, component.type->name});
    show.lines("components", {"name", "type"}, components);
    return exit_ok;
  }
  around.out << request.path << ": ok, " << deployment->components.size()
             << (deployment->components.size() == 1 ? " component" : " components")
             << (unchecked.empty() ? "" : ", but " + unchecked) << '\n';
  for (const auto& plugin : deployment->plugins) {
    around.out << "  plugin " << plugin.name << ' ' << plugin.version << " from " << plugin.path
               << '\n';
  }
  for (const auto& component : deployment->components) {
    around.out << "  " << component.name << " (" << component.type->name << ')';
    const auto target_of = [](const auto& wire) { return wire.second; };
    if (!component.wires.empty())
      around.out << " uses " << joined(component.wires, ", ", target_of);
    around.out << '\n';
  }
  return exit_ok;
}

}  // namespace

std::optional<compose::plan> load_deployment(const deployment_request& request,
                                             const surroundings& around) {
  auto offline = request;
  offline.missing = compose::missing_code::leave_out;
  return load(offline, around);
}

int run(const deployment_request& request, const surroundings& around) {
  auto deployment = load(request, around);
  if (!deployment) return exit_usage;
  if (!request.supersede.empty() && deployment->find_type("broadcast.local") == nullptr) {
    around.err
        << "troupe: --supersede needs the deployment file of a single server, such as "
           "configs/single.yaml; see docs/operate/ensembles.md, \"Recover from the loss of a "
           "majority\"\n";
    return exit_usage;
  }
  return serve(request, *deployment, around);
}

int run_shipped(deployment_request request, bool is_temporary, const surroundings& around) {
  request.path = shipped_file("configs/single.yaml");
  if (is_temporary) {
    temporary_server temporary{around.out};
    // Even with its log in memory, a server would touch the files of a real data directory.
    add_default_settings(request, {"log.type=storage.memory", "node.data_dir=/nonexistent",
                                   "clients.listen=127.0.0.1:0", "native.listen=127.0.0.1:0",
                                   "http.listen=127.0.0.1:0"});
    auto deployment = load(request, around);
    return deployment ? serve(request, *deployment, around, &temporary) : exit_usage;
  }
  auto deployment = load(request, around);
  if (!deployment) return exit_usage;
  around.err << "troupe: starting " << request.path << "; the data directory is "
             << std::filesystem::absolute(deployment->data_dir).lexically_normal().string() << '\n';
  return serve(request, *deployment, around);
}

int check_file(const deployment_request& request, const std::vector<file_checker>& checkers,
               const tree_request& output, const surroundings& around) {
  const auto work = [&](standalone_workplace& at) {
    const auto contents = read_contents(request.path);
    if (contents && access_control::is_policy_file(*contents)) {
      const int code = check_teams_file(request.path, *contents, at);
      return refuse_settings(request, at.err).value_or(code);
    }
    if (contents)
      for (const auto& checker : checkers)
        if (const auto code = checker(request.path, *contents, at))
          return refuse_settings(request, at.err).value_or(*code);
    return check(request, load(request, around, contents), output.json, at.show, around);
  };
  return work_standalone(output, work, around);
}

int graph(const deployment_request& request, const std::string& format,
          const surroundings& around) {
  const auto deployment = load(request, around);
  if (!deployment) return exit_usage;
  around.out << (format == "dot" ? compose::to_dot(*deployment) : compose::to_mermaid(*deployment));
  return exit_ok;
}

}  // namespace troupe::cli
