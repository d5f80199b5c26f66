#include "client/commands/task_environment.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include <troupe/base/text.hpp>
#include <troupe/client/token.hpp>
#include <troupe/config/diagnostic.hpp>

namespace troupe::cli {
namespace {

constexpr std::size_t max_servers_file_bytes = std::size_t{1} << 20U;

/// Returns "" for an unset variable.
std::string inherited_value(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool is_own_certificate(const std::filesystem::path& file, const tls::settings& own) {
  std::error_code missing;
  return file == own.certificate || std::filesystem::equivalent(file, own.certificate, missing);
}

}  // namespace

task_environment::task_environment(const client::settings& connection) {
  for (const auto* const name : {client::token_variable, client::token_file_variable})
    hide(name);
  hide("TROUPE_AUTH");
  // A task whose assignment has no fire time must not inherit one.
  hide("TROUPE_FIRE_TIME");
  hide("TROUPE_DATE");
  check_certificate_variable(connection.tls.value_or(tls::settings{}));
  check_security_directory(connection);
}

task_environment::~task_environment() {
  for (const auto& [name, value] : hidden_)
    ::setenv(name.c_str(), value.c_str(), 1);
}

void task_environment::hide(const char* name) {
  char* const text = std::getenv(name);
  if (text == nullptr) return;
  const auto size = (hidden_[name] = text).size();
  ::unsetenv(name);
  // /proc/PID/environ shows the original bytes to every process of the same user.
  std::fill_n(text, size, '\0');
}

void task_environment::check_certificate_variable(const tls::settings& own) {
  const auto certificate = inherited_value("TROUPE_TLS_CERTIFICATE");
  if (certificate.empty() || is_own_certificate(certificate, own)) return;
  const auto key = inherited_value("TROUPE_TLS_KEY");
  warn_if_readable(key.empty() ? certificate : key);
  for (const auto* const name :
       {"TROUPE_TLS_CERTIFICATE", "TROUPE_TLS_KEY", "TROUPE_TLS_PASSWORD_FILE"})
    hide(name);
}

void task_environment::check_security_directory(const client::settings& connection) {
  const std::filesystem::path directory = inherited_value("TROUPE_SECURITY_DIR");
  if (directory.empty()) return;
  if (connection.tls && is_own_certificate(directory / "admin.pem", *connection.tls)) return;
  warn_if_readable(directory / "admin-key.pem");
  hide("TROUPE_SECURITY_DIR");
  if (!connection.tls) return;
  if (inherited_value("TROUPE_TLS_CA").empty())
    replacements_["TROUPE_TLS_CA"] = std::filesystem::absolute(directory / "ca.pem");
  const auto file = directory / "servers";
  if (!inherited_value("TROUPE_SERVER").empty() || ::access(file.c_str(), R_OK) != 0) return;
  const auto text = read_text_file(file, max_servers_file_bytes);
  if (!text) return warnings_.push_back(text.error().message);
  if (const auto servers = text->substr(0, text->find_first_of("\r\n")); !servers.empty())
    replacements_["TROUPE_SERVER"] = servers;
}

void task_environment::warn_if_readable(const std::string& key) {
  if (::access(key.c_str(), R_OK) != 0) return;
  warnings_.push_back(formatted("tasks can read the key {}, which is not this worker's, and log in "
                                "with it; run the worker as a user that cannot read that file",
                                config::quoted(key)));
}

}  // namespace troupe::cli
