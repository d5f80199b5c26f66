#include "runtime/compose/plan_files.hpp"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

#include <troupe/sdk/file_option.hpp>

namespace troupe::compose {
namespace {

constexpr std::size_t max_examined_bytes = std::size_t{64} * 1024;

/// Adds the contents of the file, or the error, to `values`.
void examine_file(const std::string& option, const std::filesystem::path& path,
                  sdk::option_values& values) {
  std::error_code ignored;  // Opening the file gives the same error.
  // Reading a pipe could block, or take the contents away from the server.
  if (std::filesystem::is_other(path, ignored)) return;
  std::string contents(max_examined_bytes, '\0');
  std::ifstream input{path, std::ios::binary};
  if (input) input.read(contents.data(), static_cast<std::streamsize>(contents.size()));
  if (!input.is_open() || input.bad()) {
    const std::string reason = std::strerror(errno);
    values.set(option + sdk::file_error_suffix, "cannot read " + path.string() + ": " + reason);
    return;
  }
  contents.resize(static_cast<std::size_t>(input.gcount()));
  values.set(option + sdk::file_contents_suffix, std::move(contents));
}

config::place place_of_option(const config::component_entry& entry, const std::string& option) {
  const auto* found = entry.options.find(option);
  return found != nullptr ? found->value.where : entry.name.where;
}

}  // namespace

void check_files(const plan& checked, const config::deployment_file& file, config::report& errors) {
  for (const auto& entry : file.components) {
    const auto& component = *checked.find(entry.name.text);
    const auto& type = *component.type;
    if (!type.check) continue;
    // Built-in components read through the disk port, whose root is the data directory.
    const std::filesystem::path base = type.plugin.empty() ? checked.data_dir : std::string{};
    auto values = component.options;
    for (const auto& spec : type.options) {
      if (spec.kind == sdk::option_kind::text && spec.name.ends_with("_keytab") &&
          values.has(spec.name))
        values.set(spec.name + sdk::keytab_path_suffix, (base / values.text(spec.name)).string());
      if (spec.kind == sdk::option_kind::text && spec.name.ends_with("_file") &&
          values.has(spec.name))
        examine_file(spec.name, base / values.text(spec.name), values);
    }
    for (auto& problem : type.check(values)) {
      errors.error(place_of_option(entry, problem.option),
                   "component " + config::quoted(component.name) +
                       " cannot start: " + problem.message,
                   std::move(problem.hint));
    }
  }
}

}  // namespace troupe::compose
