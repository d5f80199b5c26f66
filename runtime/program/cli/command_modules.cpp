#include "runtime/program/cli/command_modules.hpp"

#include <algorithm>
#include <exception>
#include <filesystem>
#include <map>
#include <optional>
#include <ostream>
#include <string_view>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/parser.hpp"
#include "runtime/program/cli/plugin_defaults.hpp"
#include "runtime/server/plugin/library.hpp"

namespace troupe::cli {
namespace {

/// Returns the paths of the modules by file name.
std::map<std::string, std::string> find_modules(const plugin::search_path& where) {
  namespace fs = std::filesystem;
  std::map<std::string, std::string> found;
  for (const auto& directory : where.directories()) {
    std::error_code unreadable;
    for (fs::directory_iterator entry{directory, unreadable}, end; !unreadable && entry != end;
         entry.increment(unreadable)) {
      const auto name = entry->path().filename().string();
      if (name.starts_with("troupe_") && name.ends_with("_commands.so"))
        found.emplace(name, fs::absolute(entry->path()).string());
    }
  }
  return found;
}

bool may_declare(const std::string& file_name, const typed_command& command) {
  for (const auto entry : split(plugin_command_names, " ")) {
    if (entry.starts_with(file_name + ','))
      return std::ranges::count(split(entry, ","), std::string_view{command.name}) > 0;
  }
  return !command.is_reserved;
}

result<command_module, plugin::refusal> open_module(const std::string& path) {
  const auto opened = plugin::open_library(path, path, TROUPE_COMMANDS_SYMBOL);
  if (!opened) return opened.error();
  const auto* const info = *opened;
  const auto mismatches = plugin::examine(*info, plugin::own_fingerprint(), path);
  if (!mismatches.empty()) return mismatches.front();
  return command_module{[info](command_host& host) { info->register_types(&host); }};
}

/// A parser that only shows whether a module can declare its commands after the others.
struct trial_parser {
  trial_parser(const command_module& built_in, const std::vector<command_module>& modules) {
    built_in(host);
    for (const auto& declare : modules)
      declare(host);
  }

  parser commands{"", ""};
  command_host host{commands.root(), [](const job&) {}, [](const standalone_job&) {},
                    [](const file_checker&) {}};
};

}  // namespace

std::vector<command_module> load_command_modules(const plugin::search_path& where,
                                                 const std::optional<typed_command>& only,
                                                 const command_module& built_in,
                                                 std::ostream& err) {
  const auto warn = [&err](const plugin::refusal& reason) {
    err << "troupe: warning: a plugin's commands are unavailable: " << harmless(reason.message)
        << "; " << reason.hint << '\n';
  };
  std::vector<command_module> modules;
  std::optional<trial_parser> trial;
  for (const auto& [name, path] : find_modules(where)) {
    if (only && !may_declare(name, *only)) continue;
    auto opened = open_module(path);
    if (!opened) {
      warn({opened.error().message,
            "if that file or a library that it needs is unreadable or missing, correct that; "
            "otherwise build the plugin again, or remove the file"});
      continue;
    }
    try {
      if (!trial) trial.emplace(built_in, modules);
      (*opened)(trial->host);
      modules.push_back(*opened);
    } catch (const std::exception& error) {
      trial.reset();  // It may hold a part of the module's commands.
      warn({formatted("{}: {}", path, error.what()), "correct the plugin, or remove that file"});
    }
  }
  return modules;
}

}  // namespace troupe::cli
