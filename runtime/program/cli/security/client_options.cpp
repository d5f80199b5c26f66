#include "runtime/program/cli/security/client_options.hpp"

#include <filesystem>
#include <stdexcept>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/client/token.hpp>

#include "runtime/program/cli/security/new_files.hpp"

namespace troupe::cli::security {
namespace {

constexpr const char* directory_variable = "TROUPE_SECURITY_DIR";

/// Returns nothing if TROUPE_TLS is unset or empty.
std::optional<bool> tls_switch(const config::environment& variables) {
  const auto value = variables("TROUPE_TLS").value_or("");
  if (value.empty()) return std::nullopt;
  if (value == "true" || value == "1") return true;
  if (value == "false" || value == "0") return false;
  throw usage_error("troupe: TROUPE_TLS must be true, false, 1 or 0");
}

void complete_from_variables(tls::settings& files, bool has_token,
                             const config::environment& variables) {
  const auto complete = [&](std::string& file, const char* variable) {
    if (file.empty()) file = variables(variable).value_or("");
  };
  complete(files.ca, "TROUPE_TLS_CA");
  complete(files.password_file, "TROUPE_TLS_PASSWORD_FILE");
  // The variable's key belongs to the variable's certificate.
  if (files.certificate.empty()) complete(files.key, "TROUPE_TLS_KEY");
  complete(files.certificate, "TROUPE_TLS_CERTIFICATE");

  const std::filesystem::path directory = variables(directory_variable).value_or("");
  if (directory.empty()) return;
  if (files.ca.empty()) files.ca = directory / "ca.pem";
  std::error_code unreadable;
  if (!has_token && files.certificate.empty() && files.key.empty() &&
      std::filesystem::exists(directory / "admin.pem", unreadable)) {
    files.certificate = directory / "admin.pem";
    files.key = directory / "admin-key.pem";
  }
}

std::string checked_token(const result<std::string>& token, const std::string& origin) {
  if (!token) throw usage_error("troupe: " + origin, token.error().message);
  return *token;
}

token_source token_in_file(const std::string& file, const std::string& origin) {
  auto token = checked_token(client::read_token_file(file), origin);
  std::error_code unreadable;
  if (std::filesystem::is_regular_file(file, unreadable)) return {.file = file};
  return {.value = std::move(token)};  // A pipe can be read only once.
}

}  // namespace

void declare_tls_flags(command_spec& program, tls_flags& flags) {
  program.add_flag("--tls", flags.enabled,
                   "Connect with TLS. The --tls-... options imply it, as does $TROUPE_SECURITY_DIR "
                   "unless TROUPE_TLS=false");
  const auto add_file = [&](const char* name, std::string& file, const char* help) {
    auto* const option = program.add_option(name, file, help)->type_name("FILE")->local_path();
    option->check([](const std::string& word) {
      return word.empty() ? "the file name is empty; name a file" : "";
    });
  };
  add_file("--tls-ca", flags.files.ca,
           "The CAs to trust (default: $TROUPE_TLS_CA, $TROUPE_SECURITY_DIR/ca.pem, or the "
           "system's CAs)");
  add_file("--tls-certificate", flags.files.certificate,
           "The client certificate, PEM or PKCS#12 (default: $TROUPE_TLS_CERTIFICATE, or "
           "without a token, $TROUPE_SECURITY_DIR/admin.pem)");
  add_file("--tls-key", flags.files.key,
           "The certificate's key (default without --tls-certificate: $TROUPE_TLS_KEY)");
  add_file("--tls-password-file", flags.files.password_file,
           "A file with the key's password (default: $TROUPE_TLS_PASSWORD_FILE)");
}

std::optional<tls::settings> resolve_tls(const tls_flags& flags, bool has_token,
                                         const config::environment& variables) {
  const auto switched = tls_switch(variables);
  auto files = flags.files;
  if (switched.value_or(true)) complete_from_variables(files, has_token, variables);
  if (!flags.enabled && !switched.value_or(false) && files == tls::settings{}) return std::nullopt;
  if (const auto loaded = tls::context::load_for_client(files); !loaded)
    throw usage_error(
        formatted("troupe: {} (from a --tls-... option, a TROUPE_TLS_... variable or {})",
                  loaded.error().message, directory_variable));
  return files;
}

std::string site_file(const char* name, const config::environment& variables) {
  const std::filesystem::path directory = variables(directory_variable).value_or("");
  std::error_code unreadable;
  const bool is_site = !directory.empty() &&
                       std::filesystem::exists(directory / "servers", unreadable) &&
                       std::filesystem::exists(directory / name, unreadable);
  return is_site ? (directory / name).string() : "";
}

std::string site_servers(const config::environment& variables) {
  const auto file = site_file("servers", variables);
  // Without TLS, the caller means another server.
  if (file.empty() || !tls_switch(variables).value_or(true)) return {};
  const auto bytes = read_if_present(file).value_or("");
  const auto text = decode_text(bytes);
  if (!text)
    throw std::runtime_error(
        formatted("{}:{}: {}", file, text.error().line, encoding_error::message));
  return std::string{text->substr(0, text->find_first_of("\r\n"))};
}

void declare_token_file(command_spec& program, std::string& file) {
  program
      .add_option("--token-file", file,
                  "A file with a token from `troupe token create` (default: the token in "
                  "$TROUPE_AUTH_TOKEN, or the file $TROUPE_AUTH_TOKEN_FILE)")
      ->type_name("FILE")
      ->local_path()
      ->check([](const std::string& word) {
        return word.empty() ? "the file name is empty; name a file" : "";
      });
}

token_source resolve_token(const std::string& file_flag, const config::environment& variables) {
  if (!file_flag.empty()) return token_in_file(file_flag, "--token-file");
  if (const auto text = variables(client::token_variable).value_or(""); !text.empty())
    return {.value = checked_token(client::trimmed_token(text), client::token_variable)};
  const auto file = variables(client::token_file_variable).value_or("");
  return file.empty() ? token_source{} : token_in_file(file, client::token_file_variable);
}

config::environment with_absolute_security_dir(config::environment variables) {
  return [variables = std::move(variables)](const std::string& name) -> std::optional<std::string> {
    auto value = variables(name);
    if (name != directory_variable || !value) return value;
    if (value->empty()) return std::nullopt;
    return std::filesystem::absolute(*value).string();
  };
}

}  // namespace troupe::cli::security
