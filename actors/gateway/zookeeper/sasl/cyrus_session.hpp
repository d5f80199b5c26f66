/// The server's side of one SASL exchange, in Cyrus SASL.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>

#include <troupe/base/result.hpp>

#include "actors/gateway/zookeeper/core/sasl_result.hpp"
#include "actors/gateway/zookeeper/core/sasl_users.hpp"
#include "actors/gateway/zookeeper/sasl/kerberos.hpp"

namespace troupe::zk {

enum class sasl_mechanism : std::uint8_t { digest_md5, gssapi };

/// Authenticates a client, without a security layer. Every function may block. One thread at a time
/// may use a session.
class cyrus_session {
public:
  /// Users select DIGEST-MD5, and a Kerberos acceptor selects GSSAPI.
  using secrets = std::variant<sasl_users, kerberos_acceptor>;

  explicit cyrus_session(secrets known);
  ~cyrus_session();

  /// Processes the client's next token. The result's `user` is the name that the client has proved:
  /// a key of `sasl_users`, or a principal with its realm. An authorization ID is ignored, as in
  /// ZooKeeper. Must not be called again after a result with `user` or `error`.
  sasl_result step(std::string_view token);

  /// Says which package to install if Cyrus SASL lacks the mechanism.
  static std::optional<failure> check_installed(sasl_mechanism mechanism);

private:
  struct state;
  const std::unique_ptr<state> state_;
};

}  // namespace troupe::zk
