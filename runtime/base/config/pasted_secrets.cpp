#include "runtime/base/config/pasted_secrets.hpp"

#include <filesystem>
#include <string>

#include <troupe/base/text.hpp>

#include "runtime/base/config/secret_values.hpp"
#include "runtime/base/internal/classic_stream.hpp"
#include "runtime/base/path_text.hpp"

namespace troupe::config {
namespace {

/// A plugin may accept PEM text in an option that has the name of a built-in one.
bool is_built_in_listener(const located_value& component) {
  const auto* entry = component.find("type");
  if (entry == nullptr) return false;
  const auto& type = entry->value.text;
  return type == "gateway.http" || type == "gateway.rpc" || type == "gateway.zookeeper" ||
         type == "peer.tcp";
}

/// Any component can declare such an option by its suffix.
bool has_secret_suffix(const std::string& option) {
  return option.ends_with("_key_file") || option.ends_with("_secret_file");
}

/// A certificate's file may also contain its key.
bool names_file_with_secret(const located_value& component, const std::string& option) {
  if (has_secret_suffix(option)) return true;
  return is_built_in_listener(component) &&
         (option == "tls_key" || option == "tls_certificate" || option == "tls_password_file" ||
          option == "secret_file" || option == "tokens_file" || option == "sasl_users_file" ||
          option == "sasl_keytab");
}

bool resembles_file_contents(const std::string& option, const std::string& text) {
  if (text.find("-----BEGIN") != std::string::npos) return true;
  internal::text_input input{text};
  for (std::string word; input >> word;)
    if (looks_like_key(word)) return true;
  if (text.empty() || text.find('/') != std::string::npos) return false;
  // A password can be any word. Each line of a file with users or tokens has a colon.
  return option == "tls_password_file" || text.find(':') != std::string::npos;
}

/// The file of these options holds just one secret, which can be short.
bool may_be_short_secret(const std::string& option, const std::string& text,
                         const std::filesystem::path& data_dir) {
  constexpr std::size_t min_token_size = 16;
  const bool holds_one = has_secret_suffix(option) || option == "secret_file" ||
                         option == "tls_password_file" ||
                         (option == "tokens_file" && text.size() >= min_token_size);
  std::error_code ignored;
  return holds_one && !text.empty() && !looks_like_path(text) &&
         (text.find('/') == std::string::npos ||
          !std::filesystem::is_directory((data_dir / text).parent_path(), ignored));
}

void refuse_pasted_secret(const std::string& owner, located_entry& option,
                          const std::filesystem::path& data_dir, bool files_are_local,
                          report& errors) {
  auto& value = option.value;
  if (!value.is_scalar() || value.broken) return;
  if (!resembles_file_contents(option.key.text, value.text) &&
      !(files_are_local && may_be_short_secret(option.key.text, value.text, data_dir)))
    return;
  std::error_code ignored;  // A key can be too long for a file's name.
  if (std::filesystem::exists(value.text, ignored) ||
      std::filesystem::exists(data_dir / value.text, ignored))
    return;
  errors.hide_line(value.where);
  errors.error(value.where,
               formatted("{}.{} names no file; its value is not shown, because it may be a secret",
                         owner, option.key.text),
               "write the secret to a file, and give that file's absolute path");
  value.broken = true;
}

}  // namespace

void refuse_pasted_secrets(located_value& root, const environment& variables, bool files_are_local,
                           report& errors) {
  std::filesystem::path data_dir;
  if (const auto* node = root.find("node"))
    if (const auto* given = node->value.find("data_dir")) data_dir = given->value.text;
  // `expand_home_paths` runs later, because its errors quote the paths.
  if (const auto& path = data_dir.native(); path == "~" || path.starts_with("~/"))
    data_dir = variables("HOME").value_or("~") + path.substr(1);
  auto* components = root.find("components");
  if (components == nullptr) return;
  for (auto& component : components->value.entries) {
    for (auto& option : component.value.entries) {
      if (names_file_with_secret(component.value, option.key.text))
        refuse_pasted_secret(component.key.text, option, data_dir, files_are_local, errors);
    }
  }
}

}  // namespace troupe::config
