#include "runtime/config/home_paths.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include <absl/strings/ascii.h>

#include <troupe/sdk/tls_options.hpp>

#include "runtime/config/key_text.hpp"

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
  if (!path.starts_with('~') && variable.empty() && !has_line_end) return;
  // A path that cannot be examined might exist, so it is kept too.
  std::error_code unknown;
  if (std::filesystem::exists(path, unknown) || unknown) return;

  const auto refuse = [&](const std::string& reason, std::string hint) {
    errors.error(entry->value.where, quoted(path) + reason, std::move(hint));
    entry->value.broken = true;
  };
  if (has_line_end)
    return refuse(" contains a line end", "remove it from the value, or from its variable");
  if (!variable.empty())
    return refuse(" names a variable without braces", "write ${" + variable + "}");
  if (path != "~" && !path.starts_with("~/"))
    return refuse(" starts with ~, which is expanded only as ~/", "write the absolute path");
  const auto home = variables("HOME").value_or("");
  if (home.empty())
    return refuse(" starts with ~, but HOME is not set", "set HOME, or write the absolute path");
  path.replace(0, 1, home);
}

/// A certificate's file may also contain its key.
bool names_file_with_secret(const std::string& option) {
  return option == "tls_key" || option == "tls_certificate" || option == "tls_password_file" ||
         option == "encryption_key_file" || option == "token_key_file" || option == "secret_file" ||
         option == "tokens_file" || option == "sasl_users_file" || option == "sasl_keytab";
}

bool resembles_file_contents(const std::string& option, const std::string& text) {
  if (text.find("-----BEGIN") != std::string::npos) return true;
  std::istringstream input{text};
  for (std::string word; input >> word;)
    if (looks_like_key(word)) return true;
  if (text.empty() || text.find('/') != std::string::npos) return false;
  // A password can be any word. Each line of a file with users or tokens has a colon.
  return option == "tls_password_file" || text.find(':') != std::string::npos;
}

void refuse_pasted_secret(const std::string& owner, located_entry& option,
                          const std::filesystem::path& data_dir, report& errors) {
  auto& value = option.value;
  if (!value.is_scalar() || value.broken || !names_file_with_secret(option.key.text) ||
      !resembles_file_contents(option.key.text, value.text))
    return;
  std::error_code ignored;  // A key can be too long for a file's name.
  if (std::filesystem::exists(value.text, ignored) ||
      std::filesystem::exists(data_dir / value.text, ignored))
    return;
  // A place without a line gets no excerpt.
  errors.error(place{value.where.source, 0, 0, 0},
               owner + "." + option.key.text +
                   " names no file; its value is not shown, because it may be a secret",
               "write the secret to a file, and give that file's absolute path");
  value.broken = true;
}

void refuse_pasted_secrets(located_value& root, report& errors) {
  std::filesystem::path data_dir;
  if (const auto* node = root.find("node"))
    if (const auto* given = node->value.find("data_dir")) data_dir = given->value.text;
  if (auto* components = root.find("components"))
    for (auto& component : components->value.entries)
      for (auto& option : component.value.entries)
        refuse_pasted_secret(component.key.text, option, data_dir, errors);
}

}  // namespace

void expand_home_paths(located_value& root, const environment& variables, report& errors) {
  if (auto* node = root.find("node"))
    for (const auto* key : {"data_dir", "zookeeper_data_dir", "zookeeper_log_dir"})
      expand_path(node->value.find(key), variables, errors);
  if (auto* plugins = root.find("plugins"))
    for (auto& plugin : plugins->value.items)
      expand_path(plugin.find("path"), variables, errors);
  // It needs the expanded data directory, and comes before any error that quotes an option.
  refuse_pasted_secrets(root, errors);
  if (auto* components = root.find("components"))
    for (auto& component : components->value.entries)
      for (auto& option : component.value.entries)
        if (names_file(option.key.text)) expand_path(&option, variables, errors);
}

}  // namespace troupe::config
