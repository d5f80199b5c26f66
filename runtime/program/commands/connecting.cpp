#include <troupe/commands/connecting.hpp>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/login_policy.hpp>
#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/commands/session.hpp>

#include "runtime/client/cpp/wrong_address.hpp"
#include "runtime/program/commands/invocation.hpp"

namespace troupe::cli {
namespace {

constexpr milliseconds check_interval{50};

std::string last_failure(const client::blocking_session& session) {
  return session.call([](client::session& inner) { return inner.last_failure(); });
}

/// Returns null unless `reason` is a TLS error that another attempt would repeat.
const char* tls_remedy(const std::string& reason, const client::settings& connection) {
  if (!reason.starts_with("TLS: ")) return nullptr;
  const auto has = [&](std::string_view part) { return reason.find(part) != std::string::npos; };
  if (!connection.tls) return "Set TROUPE_SECURITY_DIR, or use --tls and --tls-ca";
  if (has("trusted CA")) return "Name the server's CA with --tls-ca or TROUPE_SECURITY_DIR";
  if (has("is not valid for"))
    return "Connect by a name in the certificate, or issue a new one with `troupe init DIR --host "
           "NAME` or `troupe init-security DIR --issue-server NAME`";
  if (has("peer's certificate"))
    return "Check the server's certificate, its chain and this host's clock; replace the "
           "certificate if it is invalid";
  if (has("does not use TLS"))
    return "Check the port, or omit any --tls options and set TROUPE_TLS=false";
  if (has("certificate revoked") || has("certificate expired"))
    return "Get a new client certificate";
  if (has("alert internal error"))
    return "The server has a TLS problem, such as an expired `tls_crl`; see its log";
  if (!has("peer rejected")) return nullptr;
  return connection.tls->certificate.empty()
             ? "Name a client certificate with --tls-certificate and --tls-key"
             : "Check that the server's `tls_ca` has signed the client certificate";
}

bool is_closed_by_server(const std::string& reason) {
  return reason == "Peer disconnected" || reason == "Connection reset by peer" ||
         reason == "Broken pipe";
}

/// A port that requires TLS closes a plain connection without a reply, as an overloaded one does.
/// Only a handshake tells them apart. It sends no credentials.
bool answers_handshake(const std::vector<std::string>& servers) {
  constexpr auto max_checks = std::chrono::seconds{1} / check_interval;
  client::blocking_session probe{{.servers = servers, .tls = tls::settings{}}};
  std::string reason;
  for (int check = 0; check < max_checks && reason.empty(); ++check) {
    if (probe.wait_until_connected(check_interval)) {
      probe.close();
      return true;
    }
    reason = last_failure(probe);
  }
  return probe.state() == client::session_state::lost ||
         reason.starts_with("TLS: the peer's certificate") ||
         reason.starts_with("TLS: the peer rejected");
}

void print_connection_notice(const client::settings& connection, const std::string& reason) {
  if (this_invocation().has_connected || !this_invocation().explains_waits()) return;
  std::cerr << "troupe: waiting for a server at " << harmless(joined(connection.servers, ", "))
            << " (" << harmless(reason.substr(0, reason.find("; ")))
            << "); --timeout DURATION limits the wait\n";
}

}  // namespace

std::string rejection_text(const client::settings& connection, const std::string& reason) {
  const auto is_token = [](const client::credential& login) { return login.scheme == "token"; };
  const bool is_about_token = reason.find("the token") != std::string::npos;
  const char* const remedy = !connection.token_file.empty()
                                 ? ". Put a valid token in the token file"
                             : std::ranges::any_of(connection.credentials, is_token)
                                 ? ". Check the token in TROUPE_AUTH_TOKEN, --token-file or --auth"
                                 : "";
  const auto text = "cannot open a session: " + harmless(reason);
  if (reason.find(authentication_required) != std::string::npos && std::getenv("TROUPE_WORKER"))
    return text + ". A task does not inherit its worker's token; pass one with --token-file";
  return text + (is_about_token ? remedy : "");
}

bool has_implicit_certificate() { return this_invocation().has_implicit_certificate; }

bool wait_for_connection(client::blocking_session& session, const client::settings& connection,
                         std::string& reason, const std::function<void()>& while_waiting) {
  using clock = std::chrono::steady_clock;
  std::optional<bool> requires_tls;  // Set by the only probe.
  bool is_explained = false;
  const auto deadline = clock::now() + connection.session_timeout;
  for (auto left = connection.session_timeout; left > milliseconds{0};
       left = std::chrono::ceil<milliseconds>(deadline - clock::now())) {
    if (connection.session_timeout - left >= wait_notice_delay &&
        !std::exchange(is_explained, true))
      print_connection_notice(connection, reason);
    if (session.wait_until_connected(std::min(left, check_interval), &reason)) {
      this_invocation().has_connected = true;
      return true;
    }
    if (reason.starts_with(client::wrong_address_prefix)) throw not_connected(harmless(reason));
    if (session.state() == client::session_state::lost) {
      reason = last_failure(session);
      return false;
    }
    if (!connection.tls && is_closed_by_server(reason)) {
      if (!requires_tls) requires_tls = answers_handshake(connection.servers);
      if (*requires_tls) reason = "TLS: the port requires TLS";
    }
    if (connection.servers.size() == 1 && tls_remedy(reason, connection) != nullptr) break;
    if (while_waiting) while_waiting();
  }
  if (!reason.starts_with("TLS: ")) return false;
  const char* const remedy = tls_remedy(reason, connection);
  // The remedy names this program's options, and replaces the reason's general advice.
  if (remedy != nullptr) reason = reason.substr(0, reason.rfind("; "));
  if (remedy == nullptr && reason.find("; ") == std::string::npos)
    reason += "; check the port and the TLS settings of both sides";
  throw not_connected(formatted("no session at {}: {}{}", joined(connection.servers, ", "),
                                harmless(reason),
                                remedy != nullptr ? formatted(". {}", remedy) : ""));
}

}  // namespace troupe::cli
