/// A listening port: binding, accepting, and TLS as the component's `tls` options say.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <kj/async-io.h>

#include <troupe/sdk/metrics.hpp>
#include <troupe/sdk/ports.hpp>
#include <troupe/sdk/sockets.hpp>
#include <troupe/sdk/tls_options.hpp>

namespace troupe::sdk {

struct component_context;

/// A plain connection, or one whose TLS handshake has finished.
struct accepted_connection {
  /// Carries plaintext. Use it as it is, or pass it to `make_byte_stream` before any other use.
  kj::Own<kj::AsyncIoStream> stream;
  peer_name peer;
  /// Null for a plain connection. Invalid once `stream` is destroyed or made a `byte_stream`.
  const tls::engine* session = nullptr;

  /// The identity in the verified client certificate (option `tls_identity`); empty without one.
  [[nodiscard]] std::string subject() const { return session ? session->peer_identity() : ""; }
  [[nodiscard]] std::vector<std::string> certificate_ids() const {
    return session ? session->peer_certificate_ids() : std::vector<std::string>{};
  }
};

/// The reason for closing a connection after `listener::on_revocation`.
inline constexpr const char* certificate_revoked = "its certificate is revoked (tls_crl)";

struct listener_settings {
  std::string protocol;  ///< For the log.
  address where;
  /// How long a connection may take to send its first bytes and to finish the TLS handshake.
  nanoseconds handshake_timeout{};
  bool keepalive = false;
  /// Binds all IPv4 and IPv6 addresses, or only the former if the kernel lacks IPv6.
  bool all_addresses = false;
  /// The component is `dispensable`, so its failures are logged as warnings.
  bool dispensable = false;
  /// For a port between members: the host for which the own certificate must be valid.
  std::string member_host = {};
  /// No port is opened. The component only uses `connect`, and `listener_events::failed`.
  bool only_connects = false;
};

/// The callbacks run in events of the reactor. They must not stop or destroy the listener.
struct listener_events {
  std::function<void()> ready;
  /// The port cannot be opened, or the TLS files cannot be loaded. The reason is a full message.
  std::function<void(std::string reason)> failed;
  std::function<void(accepted_connection)> accepted;
  /// The system could not accept a connection. The listener logs that and retries.
  std::function<void()> accept_failed = {};
  /// A TLS handshake has failed, or a port that requires TLS has rejected a plain connection.
  std::function<void(const peer_name&)> handshake_failed = {};
  /// Reports the certificates that `tls_crl` names, if it is set: at the start and on each reload.
  std::function<void(tls::certificate_set)> revocations_loaded = {};
};

/// Construct it on any thread. Call `start`, `stop` and `connect` on the component's reactor.
class listener {
public:
  listener(const component_context& context, listener_settings settings);
  ~listener();

  void start(listener_events events);
  /// Closes the port and drops unfinished handshakes. Call it before the actor exits.
  void stop();

  /// Calls `revoked` once if a reloaded revocation list names the client's certificate while the
  /// connection is open. Call it in `listener_events::accepted`, before the stream is used.
  void on_revocation(const accepted_connection& connection, std::function<void()> revoked);

  /// The bound host and port. The port is 0 until the listener is ready.
  [[nodiscard]] const address& bound() const noexcept { return bound_; }
  [[nodiscard]] const tls_options& tls() const noexcept { return tls_; }
  /// The current certificate and CA. Null without TLS, and while the listener is stopped.
  [[nodiscard]] tls::shared_context tls_context() const;
  /// Returns a component's status, with the faults of the TLS files in use added for `/health`.
  using status = std::vector<std::pair<std::string, std::string>>;
  [[nodiscard]] status with_tls_status(status facts) const;

  /// Connects to the same port of another server, with this listener's certificate and CA. The
  /// server's certificate must be valid for `host`. In the mode `optional`, a server that does not
  /// speak TLS gets a second, plain connection. The caller applies a timeout, and drops the promise
  /// before it calls `stop`.
  kj::Promise<kj::Own<kj::AsyncIoStream>> connect(kj::Own<kj::NetworkAddress> to, std::string host);

private:
  class running;

  sdk::ports& ports_;
  const std::string component_;
  const std::shared_ptr<sdk::metrics> metrics_;
  const listener_settings settings_;
  const tls_options tls_;
  address bound_;
  std::unique_ptr<running> running_;  ///< Set from a successful `start` until `stop`.
};

}  // namespace troupe::sdk
