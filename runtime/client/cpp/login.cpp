#include "runtime/client/cpp/login.hpp"

#include <arpa/inet.h>

#include <cstdlib>
#include <string_view>

#include <troupe/base/text.hpp>
#include <troupe/client/token.hpp>

#include "runtime/client/cpp/address_advice.hpp"
#include "runtime/client/cpp/host_name.hpp"

namespace troupe::client {
namespace {

bool is_on_this_machine(std::string_view server) {
  const auto host = host_name_of(server);
  in_addr v4{};
  if (::inet_pton(AF_INET, host.c_str(), &v4) == 1) return ntohl(v4.s_addr) >> 24U == 127;
  return host == "localhost" || host == "::1" || server.starts_with("unix:");
}

bool is_tls_switched_off() {
  const char* const variable = std::getenv("TROUPE_TLS");
  const std::string_view value = variable == nullptr ? "" : variable;
  return value == "false" || value == "0";
}

}  // namespace

std::optional<std::string> plain_text_objection(const settings& options) {
  if (options.tls || options.allow_plain_text) return std::nullopt;
  for (const auto& server : options.servers) {
    // A URL cannot be dialled, and has an explanation of its own.
    if (is_on_this_machine(server) || !explain_url(server).empty()) continue;
    if (is_tls_switched_off()) break;
    return formatted(
        "a token or password is not sent to {} without TLS, because it could be read on the "
        "network; connect with TLS, or set TROUPE_TLS=false to allow plain text",
        server);
  }
  return std::nullopt;
}

result<std::vector<credential>> credentials_for(const settings& options) {
  if (const auto objection = has_login(options) ? plain_text_objection(options) : std::nullopt)
    return failure{*objection};
  auto logins = options.credentials;
  if (!options.token_file.empty()) {
    const auto token = read_token_file(options.token_file);
    if (!token) return token.error();
    logins.push_back({"token", *token});
  }
  return logins;
}

}  // namespace troupe::client
