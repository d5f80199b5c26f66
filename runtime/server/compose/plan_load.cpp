#include "runtime/server/compose/plan_load.hpp"

#include <algorithm>
#include <filesystem>

#include "runtime/server/compose/plan_files.hpp"
#include "runtime/server/compose/plan_from_tree.hpp"
#include "runtime/server/compose/plan_local_admins.hpp"
#include "runtime/base/config/home_paths.hpp"
#include "runtime/base/config/overlay.hpp"
#include "runtime/base/config/pasted_secrets.hpp"
#include "runtime/base/internal/classic_stream.hpp"
#include <troupe/base/text.hpp>
#include <troupe/config/yaml_reader.hpp>
#include <troupe/roles/recipe.hpp>

namespace troupe::compose {

namespace {

load_result refuse(const std::string& path, std::string message, std::string hint) {
  config::report errors;
  const auto source = errors.add_source({path, {}});
  errors.error({source, 0, 0, 0}, std::move(message), std::move(hint));
  return {std::nullopt, errors.text()};
}

/// What the plugins of a deployment add.
struct additions {
  std::shared_ptr<const sdk::catalog> types;  ///< known and new ones; null without plugins
  std::vector<plugin::loaded_plugin> plugins;
};

additions load_plugins(config::deployment_file& file, const std::string& name,
                       const plugin::search_path& where, const sdk::catalog& known,
                       config::report& errors, running_plugins running) {
  if (file.plugins.empty()) return {};
  const auto types = std::make_shared<sdk::catalog>(known);
  const auto base = std::filesystem::path{name}.parent_path().string();
  auto plugins = plugin::load_plugins(file.plugins, base, where, *types, errors, running);
  if (plugins.size() != file.plugins.size()) file.plugins_broken = true;
  return {types, std::move(plugins)};
}

/// Returns the plugin in the search path that has a component type, or an empty string. It loads
/// each plugin to ask it, so call it only for a deployment that is refused anyway.
std::string plugin_with_type(const std::string& type, const plugin::search_path& where) {
  for (const auto& name : where.names()) {
    sdk::catalog types;
    config::report ignored;  // A plugin that cannot be loaded is no candidate.
    plugin::load_plugins({{{name, {}}, false}}, {}, where, types, ignored);
    if (types.find(type) != nullptr) return name;
  }
  return {};
}

/// The same by names alone, for a running server, which must load only the plugins of its file.
std::string plugin_named_like(const std::string& type, const plugin::search_path& where,
                              const config::deployment_file& file) {
  const auto name = type.substr(type.find('.') + 1);
  const bool is_listed = std::ranges::any_of(
      file.plugins, [&](const auto& listed) { return listed.what.text == name; });
  return !is_listed && std::ranges::count(where.names(), name) > 0 ? name : std::string{};
}

/// Reports each type whose plugin the file does not list, and clears it to avoid a second error.
void report_missing_plugins(config::deployment_file& file, const plugin::search_path& where,
                            const sdk::catalog& known, config::report& errors, bool is_reload) {
  if (file.plugins_broken) return;
  for (auto& component : file.components) {
    const auto& type = component.type;
    if (type.text.empty() || known.find(type.text) != nullptr) continue;
    const auto name =
        is_reload ? plugin_named_like(type.text, where, file) : plugin_with_type(type.text, where);
    if (name.empty()) continue;
    errors.error(type.where,
                 formatted("the component type {} needs the plugin {}", config::quoted(type.text),
                           config::quoted(name)),
                 file.plugins.empty() ? formatted("set `plugins: [ {} ]` in the file", name)
                                      : formatted("add {} to the list `plugins:`", name));
    component.type = {};
  }
}

/// Whether a known component is wired to `unknown`, or lacks a role that `unknown` may give.
bool is_needed(const config::component_entry& unknown, const config::deployment_file& file,
               const sdk::catalog& known) {
  const auto is_unmet = [&](const sdk::need& need) {
    return !need.optional && std::ranges::none_of(file.components, [&](const auto& entry) {
      const auto* const type = known.find(entry.type.text);
      return type != nullptr && type->gives.name == need.role.name;
    });
  };
  const auto names_it = [&](const auto& wire) { return wire.second.text == unknown.name.text; };
  const bool is_recipe = unknown.type.text.starts_with(role::recipe::name);
  return std::ranges::any_of(file.components, [&](const auto& user) {
    const auto* const type = known.find(user.type.text);
    return type != nullptr && (std::ranges::any_of(user.wires, names_it) ||
                               (!is_recipe && std::ranges::any_of(type->needs, is_unmet)));
  });
}

/// Removes the components of unknown types, but reports those that the others need.
void leave_out_unknown(config::deployment_file& file, const sdk::catalog& known,
                       config::report& errors) {
  std::vector<config::component_entry> kept;
  for (auto entry : file.components) {
    if (!entry.type.text.empty() && known.find(entry.type.text) == nullptr) {
      if (!is_needed(entry, file, known)) continue;
      errors.error(entry.type.where,
                   "this command finds no plugin with the type " + config::quoted(entry.type.text),
                   "name the plugin's directory in TROUPE_PLUGIN_PATH; a restore writes only the "
                   "files of storage.wal, so it also needs a component of that type");
      entry.type = {};  // Avoids a second error.
    }
    kept.push_back(std::move(entry));
  }
  file.components = std::move(kept);
}

}  // namespace

bool is_zoo_cfg(const std::string& text) {
  bool has_setting = false;
  internal::text_input lines{text};
  for (std::string line; std::getline(lines, line);) {
    std::string key;
    internal::text_input{line.substr(0, line.find_first_of("=:"))} >> key;
    if (key == "troupe" || key == "components") return false;
    has_setting = has_setting || key == "tickTime" || key == "dataDir" || key == "clientPort" ||
                  key == "initLimit" || key.starts_with("server.");
  }
  return has_setting;
}

load_result load_text(const std::string& name, std::string text,
                      const std::vector<std::string>& settings,
                      const config::environment& variables, const sdk::catalog& types,
                      const std::vector<std::string>& plugin_path, named_files files,
                      running_plugins running, missing_code missing) {
  config::report errors;
  const auto source = errors.add_source({name, std::move(text)});
  if (is_zoo_cfg(errors.source_at(source).text)) {
    return refuse(name, "this is ZooKeeper's configuration format (zoo.cfg), not a deployment file",
                  "`troupe convert FILE` prints the equivalent deployment file");
  }
  auto root = config::read_yaml(source, errors);
  if (!root) return {std::nullopt, errors.text()};
  // As in Docker Compose, these keys only hold anchors.
  std::erase_if(root->entries, [](const auto& entry) { return entry.key.text.starts_with("x-"); });
  return load_tree(name, std::move(*root), errors, settings, variables, types, plugin_path, files,
                   running, missing);
}

load_result load_tree(const std::string& name, config::located_value root, config::report& errors,
                      const std::vector<std::string>& settings,
                      const config::environment& variables, const sdk::catalog& types,
                      const std::vector<std::string>& plugin_path, named_files files,
                      running_plugins running, missing_code missing) {
  config::apply_overlays(root, settings, errors);
  std::error_code ignored;  // The working directory may be gone, which matters only to few files.
  config::expand_environment(root, variables, errors,
                             std::filesystem::absolute(name, ignored).parent_path().string());
  config::refuse_pasted_secrets(root, variables, files != named_files::ignore, errors);
  config::expand_home_paths(root, variables, errors);
  auto file = config::read_deployment(root, errors);
  const auto where = plugin::search_path::of_program(plugin_path, variables);
  if (missing == missing_code::leave_out) {
    std::erase_if(file.plugins, [&](const auto& entry) {
      return !entry.is_path && !where.find(entry.what.text);
    });
  }
  auto brought = load_plugins(file, name, where, types, errors, running);
  const auto& known = brought.types ? *brought.types : types;
  if (missing == missing_code::leave_out) leave_out_unknown(file, known, errors);
  report_missing_plugins(file, where, known, errors, running != nullptr);
  auto result = make_plan(file, known, errors);
  if (errors.empty()) check_files(result, file, files, errors);
  if (!errors.empty()) return {std::nullopt, errors.text()};
  if (files != named_files::ignore) resolve_local_admins(result, file, errors);
  result.source = name;
  result.plugins = std::move(brought.plugins);
  result.types = std::move(brought.types);
  return {std::move(result), {}};
}

load_result load_file(const std::string& path, const std::vector<std::string>& settings,
                      const config::environment& variables, const sdk::catalog& types,
                      const std::vector<std::string>& plugin_path, named_files files,
                      running_plugins running, missing_code missing) {
  std::error_code ignored;  // what matters is told by opening and reading the file
  const auto status = std::filesystem::status(path, ignored);
  if (std::filesystem::is_directory(status)) {
    return refuse(path, "this is a directory, not a deployment file",
                  formatted("name the file in it, such as {}{}", path,
                            path.ends_with('/') ? "single.yaml" : "/single.yaml"));
  }
  auto text = read_text_file(path, config::yaml_limits{}.max_bytes);
  if (!text) {
    // The message begins with the path, and with a line number if it is about the contents.
    const auto& message = text.error().message;
    const auto place_end = message.find(": ", path.size());
    return refuse(message.substr(0, place_end), message.substr(place_end + 2),
                  place_end > path.size() ? ""
                                          : "give the path of a readable deployment file; "
                                            "share/troupe/configs has some");
  }
  return load_text(path, *std::move(text), settings, variables, types, plugin_path, files, running,
                   missing);
}

}  // namespace troupe::compose
