/// The connection to a quorum port.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/sdk/byte_stream.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/listener.hpp>

#include "actors/learner/codec/link_codec.hpp"

namespace troupe::zk_learner {

/// Returns nothing unless `text` is `host:port` or `[IPv6 literal]:port`.
std::optional<std::string> host_of_member(const std::string& text);

/// Moves bytes between a socket and a `link_codec`. Its callbacks only call `wake`; the owner then
/// calls `read` and `flush` from a handler.
class leader_socket final : private sdk::byte_stream_events {
public:
  leader_socket(const sdk::component_context& context, observer& core, live_copy& copy,
                std::function<void()> wake);
  ~leader_socket() noexcept {}  // NOLINT: KJ's destructors may throw, and must not here

  /// Reads the files of TLS and SASL. Returns the reason of a failure, or an empty text.
  [[nodiscard]] std::string start();
  void stop();

  void carry_out(const link_action& action);
  /// Passes a bounded amount to the observer. Returns whether more is waiting.
  bool read();
  void flush();

private:
  void readable() override { wake_(); }
  void writable() override { wake_(); }
  void connect(const std::string& address);
  void disconnect();
  void finish_connecting();

  sdk::ports& ports_;
  observer& core_;
  live_copy& copy_;
  const std::function<void()> wake_;
  sdk::listener dialer_;
  std::optional<digest_login> login_;
  std::string password_file_;

  kj::Promise<void> dialing_ = nullptr;
  kj::Own<kj::AsyncIoStream> dialed_;  ///< The result of `dialing_`, until `read` takes it.
  std::string dial_error_;             ///< The same.
  std::unique_ptr<sdk::byte_stream> stream_;
  std::optional<link_codec> codec_;  ///< Set while `stream_` is.
  std::vector<char> buffer_ = std::vector<char>(std::size_t{128} << 10U);
};

}  // namespace troupe::zk_learner
