/// The settings, states and listener of a native session. This header includes no KJ header.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/tls.hpp>
#include <troupe/client/operations.hpp>

namespace kj {
class Network;
class Timer;
}  // namespace kj

namespace troupe::client {

/// What a session needs of the world. It outlives the session.
struct environment {
  kj::Network& network;
  kj::Timer& timer;
  std::uint64_t seed = 0;  ///< of the jitter; another one in every process
};

struct credential {
  std::string scheme = "digest";
  std::string secret;  ///< For "digest", USER:PASSWORD. For "token", the token.
};

struct settings {
  /// Servers, as "host:port". They are tried in turn, beginning with a random one, and so are all
  /// addresses of a name. Each connection looks the name up again.
  std::vector<std::string> servers;
  /// If the server would shorten any other value than this default, the session is refused.
  milliseconds session_timeout{10'000};
  std::vector<credential> credentials = {};
  /// Pauses between attempts grow up to this, with jitter.
  milliseconds longest_pause{1'000};
  /// Gives every write a number under which its session remembers the answer, so that it can be
  /// asked again when the connection was lost, and is done once.
  bool retry_writes = true;
  /// Operations that have no answer, sent or not; more are refused.
  std::size_t max_waiting = 100'000;
  /// If set, every connection uses TLS, and the server's certificate must be valid for the host in
  /// `servers`. The files are read for each connection, so renewed ones need no restart.
  std::optional<troupe::tls::settings> tls = {};
  /// Asks for the members' reports in the handshake, which needs no session. `server_facts` then
  /// has their JSON as `member_reports`, or the reason for a refusal as `member_reports_refused`.
  bool diagnose = false;
  /// A file with an access token. It is read for each connection, so a new token needs no restart.
  std::string token_file = {};
  /// Names the program in the server's list of sessions: up to 100 ASCII characters.
  std::string client_name = "troupe::client";
  /// Allows a token or a password to go to a server beyond loopback without `tls`, as does the
  /// variable TROUPE_TLS=false. Otherwise the session refuses such a login before it sends it.
  bool allow_plain_text = false;
  /// For a program that checks the granted timeout itself, as the commands do.
  bool accepts_shorter_timeout = false;
};

/// Where a session stands.
enum class session_state : std::uint8_t {
  connecting,  ///< there is no session yet, and no connection
  connected,
  suspended,  ///< the connection is lost, the session may live: it will be resumed
  /// For good: the session expired, or may have, because no server was heard of for its timeout. A
  /// program that acts in the name of the session has to stop now.
  lost,
  closed,  ///< by `close`
};
std::string_view to_string(session_state state) noexcept;

/// Whom a session tells. Called from the event loop, never from inside a call to the session; a
/// session must not be destroyed from inside these calls.
struct listener {
  std::function<void(session_state)> on_state = {};
  /// In order, and before the answer to any operation that shows the change. After a loss of the
  /// connection watches are set again; one-shot watches of what changed meanwhile fire.
  std::function<void(const event&)> on_event = {};
};

}  // namespace troupe::client
