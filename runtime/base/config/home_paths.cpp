#include "runtime/base/config/home_paths.hpp"

#include <algorithm>
#include <filesystem>

#include <absl/strings/ascii.h>

#include <troupe/base/text.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "runtime/base/internal/local_path.hpp"

namespace troupe::config {
namespace {

/// Returns NAME if a part of the path starts with `$NAME`, or an empty string.
std::string bare_variable(const std::string& path) {
  const auto dollar = ("/" + path).find("/$");
  if (dollar == std::string::npos) return {};
  const auto begin = path.begin() + static_cast<std::ptrdiff_t>(dollar) + 1;
  return {begin, std::find_if(begin, path.end(),
                              [](unsigned char c) { return !absl::ascii_isalnum(c) && c != '_'; })};
}

bool names_file(const std::string& option) {
  return option.ends_with("_file") ||
         std::ranges::any_of(sdk::tls_file_options,
                             [&](const auto& file) { return option == file.name; });
}

void expand_path(located_entry* entry, const environment& variables, report& errors) {
  if (entry == nullptr || !entry->value.is_scalar() || entry->value.broken) return;
  auto& path = entry->value.text;
  const auto variable = bare_variable(path);
  const bool has_line_end = path.find_first_of("\r\n") != std::string::npos;
  const auto url = internal::url_in_place_of_path(path);
  if (!path.starts_with('~') && variable.empty() && !has_line_end && !url) return;
  // A path that cannot be examined might exist, so it is kept too.
  std::error_code unknown;
  if (std::filesystem::exists(path, unknown) || unknown) return;

  if (url) {
    errors.error(entry->value.where, url->reason, url->hint);
    entry->value.broken = true;
    return;
  }
  const auto refuse = [&](const std::string& reason, std::string hint) {
    errors.error(entry->value.where, quoted(path) + reason, std::move(hint));
    entry->value.broken = true;
  };
  if (has_line_end)
    return refuse(" contains a line break", "remove it from the value, or from its variable");
  if (!variable.empty())
    return refuse(" names a variable without braces", formatted("write ${{{}}}", variable));
  if (path != "~" && !path.starts_with("~/"))
    return refuse(" starts with ~, which is expanded only as ~/", "write the absolute path");
  const auto home = variables("HOME").value_or("");
  if (home.empty())
    return refuse(" starts with ~, but HOME is not set or is empty",
                  "set HOME, or write the absolute path");
  path.replace(0, 1, home);
}

void expand_file_options(located_value& options, const environment& variables, report& errors) {
  for (auto& option : options.entries) {
    if (names_file(option.key.text)) expand_path(&option, variables, errors);
    for (auto& named : option.value.entries)
      expand_file_options(named.value, variables, errors);
  }
}

}  // namespace

void expand_home_paths(located_value& root, const environment& variables, report& errors) {
  if (auto* node = root.find("node"))
    for (const auto* key : {"data_dir", "zookeeper_data_dir", "zookeeper_log_dir"})
      expand_path(node->value.find(key), variables, errors);
  if (auto* plugins = root.find("plugins"))
    for (auto& plugin : plugins->value.items)
      expand_path(plugin.find("path"), variables, errors);
  if (auto* components = root.find("components"))
    for (auto& component : components->value.entries)
      expand_file_options(component.value, variables, errors);
}

}  // namespace troupe::config
