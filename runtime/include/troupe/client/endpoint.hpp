/// Names the servers of a client or a session actor. This header includes no KJ or CAF header.
#pragma once

#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/client/operations.hpp>
#include <troupe/client/settings.hpp>

namespace troupe {

namespace client {
class blocking_transport;
}  // namespace client

namespace embed {
class deployment;
class engine;
}  // namespace embed

/// The servers that a session uses. A copyable value, so it can be an argument of `spawn`.
// NOLINTBEGIN(google-explicit-constructor): Each way to name servers converts to an endpoint.
class endpoint {
public:
  /// A deployment in this process. Sessions use no socket. The endpoint may outlive the deployment.
  /// @param caller the sessions' identities for ACLs, which the deployment does not verify.
  /// Without them, the sessions have every grant, and ACLs treat them as anonymous.
  /// @param coordinator the name of a `gateway.local`; needed only if there are several.
  endpoint(const embed::deployment& deployment, identities caller = nullptr,
           std::string coordinator = {});
  /// Remote servers, with credentials and TLS.
  endpoint(client::settings settings) : target_(std::move(settings)) {}
  /// Remote servers, as "host:port" of their native ports.
  endpoint(std::vector<std::string> servers) : endpoint(client::settings{std::move(servers)}) {}
  endpoint(std::initializer_list<std::string> servers)
      : endpoint(std::vector<std::string>{servers}) {}
  // NOLINTEND(google-explicit-constructor)

  /// Whether the embedded deployment has ended, so that no session can open. False if remote.
  [[nodiscard]] bool has_ended() const { return local() != nullptr && local()->has_ended(); }
  /// Why the embedded deployment has failed. Empty if it runs, has stopped cleanly, or is remote.
  [[nodiscard]] std::optional<std::string> failure_reason() const {
    if (!has_ended()) return std::nullopt;
    return local()->failure_reason();
  }

  // The rest is for Troupe's libraries.

  /// The server's library sets the functions, so that the client's library links no server code.
  struct embedded {
    std::weak_ptr<embed::engine> engine;
    identities caller;
    std::string coordinator;
    std::function<bool()> has_ended;
    std::function<std::optional<std::string>()> failure_reason;  ///< Waits for the end.
    std::shared_ptr<client::blocking_transport> (*open)(const embedded&, client::listener,
                                                        milliseconds session_timeout);
  };
  /// Exactly one of these two is not null.
  [[nodiscard]] const embedded* local() const noexcept { return std::get_if<embedded>(&target_); }
  [[nodiscard]] const client::settings* remote() const noexcept {
    return std::get_if<client::settings>(&target_);
  }

private:
  std::variant<embedded, client::settings> target_;
};

}  // namespace troupe
