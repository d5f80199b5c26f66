#include <ostream>
#include <stdexcept>

#include <troupe/base/text.hpp>
#include <troupe/config/yaml_reader.hpp>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/deployment_schema.hpp"
#include "runtime/program/cli/plugin_arguments.hpp"
#include "runtime/program/cli/plugin_defaults.hpp"
#include "runtime/server/compose/describe.hpp"

namespace troupe::cli {

namespace {

/// Adds every plugin of the search path. A faulty one must not keep the others from the schema.
sdk::catalog with_installed_plugins(const plugin_request& request, const surroundings& around) {
  auto types = around.types;
  const auto where = plugin::search_path::of_program(request.directories, around.variables);
  for (const auto& name : where.names()) {
    config::report errors;
    plugin::load_plugins({{{name, {}}, false}}, {}, where, types, errors);
    for (const auto& error : errors.sorted()) {
      around.err << harmless(
                        formatted("troupe describe: warning: the schema lacks the plugin {}: {}",
                                  name, error.message))
                 << "; repair or remove that plugin\n";
    }
  }
  return types;
}

/// Returns the mount of the type's DEFAULT_COMPONENT, or else a path that no other type gets.
std::string example_mount(const sdk::component_type& type, const config::located_value& defaults) {
  if (const auto* plugin = defaults.find(type.plugin)) {
    for (const auto& component : plugin->value.entries) {
      const auto* name = component.value.find("type");
      const auto* mount = component.value.find("mount");
      if (name != nullptr && mount != nullptr && name->value.text == type.name)
        return mount->value.text;
    }
  }
  return '/' + type.name;
}

/// Gives each recipe its own example mount, because two recipes cannot share one.
sdk::catalog with_example_mounts(const sdk::catalog& types) {
  config::report errors;
  const auto source = errors.add_source({"DEFAULT_COMPONENT", default_components_yaml});
  const auto defaults = config::read_yaml(source, errors);
  if (!defaults) throw std::logic_error{errors.text()};
  sdk::catalog changed;
  for (const auto* original : types.all()) {
    auto type = *original;
    for (auto& option : type.options)
      if (option.name == "mount") option.example = example_mount(type, *defaults);
    changed.add(std::move(type));
  }
  return changed;
}

int describe_of(const describe_request& request, const sdk::catalog& types,
                const surroundings& around) {
  const bool yaml = request.format == "yaml";
  if (request.json_schema) {
    around.out << deployment_schema(types);
    return exit_ok;
  }
  if (request.all_options) {
    around.out << compose::all_options(with_example_mounts(types), around.preferred);
    return exit_ok;
  }
  if (request.type.empty()) {
    around.out << (yaml ? compose::describe_types_yaml(types) : compose::describe_types(types));
    return exit_ok;
  }
  const auto* type = types.find(request.type);
  if (type == nullptr) {
    const auto meant = types.suggest(request.type);
    around.err << "troupe describe: there is no component type \"" << request.type << "\"; "
               << (meant.empty()
                       ? "`troupe describe` lists the types, and --plugin NAME adds those of a "
                         "plugin"
                       : formatted("did you mean \"{}\"?", meant))
               << '\n';
    return exit_usage;
  }
  around.out << (yaml ? compose::describe_type_yaml(*type) : compose::describe_type(*type));
  return exit_ok;
}

}  // namespace

int describe(const describe_request& request, const surroundings& around) {
  if (request.json_schema && request.plugins.plugins.empty())
    return describe_of(request, with_installed_plugins(request.plugins, around), around);
  if (request.plugins.plugins.empty()) return describe_of(request, around.types, around);
  const auto known = load_plugins(request.plugins, around);
  return known ? describe_of(request, known->types, around) : exit_usage;
}

}  // namespace troupe::cli
