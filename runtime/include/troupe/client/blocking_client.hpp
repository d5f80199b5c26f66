/// The C++ client for threads (docs/use/cpp-client.md). This header includes no KJ, Cap'n Proto or
/// CAF header.
#pragma once

#include <concepts>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/client/blocking_transport.hpp>
#include <troupe/client/endpoint.hpp>
#include <troupe/client/lock_handle.hpp>
#include <troupe/client/request.hpp>
#include <troupe/client/settings.hpp>
#include <troupe/client/znodes.hpp>

namespace troupe {

/// One session with remote servers or an embedded one. Any number of threads may call it at the
/// same time. Once the session is lost, every call fails with `session_lost`.
class blocking_client {
public:
  /// Begins to connect, and calls wait for the first connection for at most the session timeout.
  /// The listener runs on the client's own thread, and must not call the client.
  explicit blocking_client(client::settings settings, client::listener listener = {});
  /// The same for an `endpoint` or an `embed::deployment`. With an embedded server, calls wait
  /// until it serves. The template leaves a list in braces to the constructor above.
  /// @param timeout the session timeout. Default: that of the endpoint's settings, or 10 seconds.
  /// @throws std::invalid_argument if the endpoint names no coordinator that exists.
  template <std::convertible_to<endpoint> Servers>
  explicit blocking_client(const Servers& servers, client::listener listener = {},
                           std::optional<milliseconds> timeout = {})
      : servers_(servers),
        transport_(client::open_transport(servers_, std::move(listener), timeout)) {}
  /// Ends the session. The calls of other threads must have returned.
  ~blocking_client() = default;
  blocking_client(const blocking_client&) = delete;
  blocking_client& operator=(const blocking_client&) = delete;

  /// Sends a request of the tree or of a recipe, and waits for its result. A stop ends the wait
  /// with `fault::cancelled`; the request may have taken effect by then.
  template <any_request Request>
  [[nodiscard]] call_result<result_for<Request>> call(const Request& request,
                                                      std::stop_token stop = {}) {
    return transport_->call(request, {.stop = std::move(stop)});
  }
  /// Calls a recipe of an embedded server in JSON (docs/use/json-calls.md). With remote servers,
  /// it fails with `fault::unimplemented`.
  /// @param component the recipe's name in the deployment file.
  [[nodiscard]] call_result<std::string>
  call(const std::string& component, const std::string& method, std::string_view json = "{}") {
    return transport_->invoke_json(component, method, json);
  }

  /// Takes an exclusive lock. Each call is a new contender. Link `Troupe::recipes`.
  /// @param name relative to the lock recipe's mount, or a whole path below that mount.
  /// @param wait how long to wait in line, or `wait_forever`.
  /// @param stop ends the wait with `fault::cancelled`, and leaves the lock to other contenders.
  [[nodiscard]] call_result<lock_handle>
  lock(std::string_view name, milliseconds wait = wait_forever, std::stop_token stop = {});

  /// Ends the session, which releases its locks and deletes its ephemeral znodes. Calls that still
  /// wait fail with `session_lost`. After an error, the session ends by its timeout instead.
  call_result<void> close_session() { return transport_->close(); }

  [[nodiscard]] const endpoint& servers() const noexcept { return servers_; }
  [[nodiscard]] client::session_state state() const { return transport_->state(); }
  /// Zero before the first connection.
  [[nodiscard]] session_id id() const { return transport_->id(); }
  /// The newest zxid that this session has seen, for another session's `freshness::at_least`.
  [[nodiscard]] zxid seen() const { return transport_->seen(); }
  /// The same session, for streams and the other classes that need a `client::session`.
  /// @throws std::logic_error with an embedded server, which has no native protocol.
  [[nodiscard]] client::blocking_session& session();

  /// For Troupe's libraries, whose handles share their state per client. The first call with `key`
  /// runs `make`, and the client keeps the result until its end.
  [[nodiscard]] std::shared_ptr<void>
  attachment(const std::string& key, const std::function<std::shared_ptr<void>()>& make) const;

private:
  const endpoint servers_;
  const std::shared_ptr<client::blocking_transport> transport_;
  mutable std::mutex attachments_mutex_;
  mutable std::map<std::string, std::shared_ptr<void>> attachments_;
};

}  // namespace troupe
