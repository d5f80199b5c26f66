/// The commands' session, over the native protocol.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/time.hpp>

#include <troupe/commands/session.hpp>

namespace troupe::cli {

/// Where to connect, and as whom.
struct connect_request {
  std::vector<std::string> servers;  ///< HOST:PORT
  milliseconds timeout{10'000};      ///< of the session, and for connecting
  std::vector<std::pair<std::string, std::string>> identities;  ///< scheme and secret
  bool servers_are_default = false;                             ///< The user has named no server.
  std::optional<troupe::tls::settings> tls = {};
};

client::settings settings_of(const connect_request& wish);

/// Connects; the session is closed when the object goes.
/// @throws not_connected with what was tried and why it failed.
std::unique_ptr<session> connect_native(const connect_request& wish);

}  // namespace troupe::cli
