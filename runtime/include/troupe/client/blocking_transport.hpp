/// The session behind a `blocking_client` or a job's handles, with remote or embedded servers.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include <troupe/client/call_limit.hpp>
#include <troupe/client/endpoint.hpp>
#include <troupe/client/request.hpp>
#include <troupe/client/settings.hpp>

namespace troupe::client {

class blocking_session;

/// Any number of threads may call a transport. Its destructor ends the session.
class blocking_transport {
public:
  blocking_transport() = default;
  blocking_transport(const blocking_transport&) = delete;
  blocking_transport& operator=(const blocking_transport&) = delete;
  virtual ~blocking_transport() = default;

  template <any_request Request>
  [[nodiscard]] call_result<result_for<Request>> call(const Request& request,
                                                      const call_limit& limit = {}) {
    using traits = request_traits<Request>;
    if constexpr (tree_request<Request>) {
      const auto reply = submit(traits::encode(request), limit);
      if (!reply) return reply.error();
      return traits::decode(*reply);
    } else {
      const auto encoded = traits::encode(request);
      if (!encoded) return encoded.error();
      const auto reply = invoke(*encoded, limit);
      if (!reply) return reply.error();
      return traits::decode(*reply);
    }
  }

  /// A refusal by the server is an answer, not an error.
  virtual call_result<answer> submit(tree_call request, const call_limit& limit) = 0;
  /// Reaching the limit cancels the call in the recipe.
  virtual call_result<blob> invoke(const encoded_call& request, const call_limit& limit) = 0;
  virtual call_result<std::string>
  invoke_json(const std::string& component, const std::string& method, std::string_view json) = 0;
  /// Returns the mount that a request of `method` finds (troupe/client/find_mount.hpp).
  virtual call_result<std::string> mount_of(const method_info& method, const call_limit& limit) = 0;

  /// Returns false, and sets `reason`, if the session is lost or not connected in time.
  virtual bool await_connection(milliseconds timeout, std::string& reason,
                                const std::stop_token& stop) = 0;
  virtual call_result<void> close() = 0;

  [[nodiscard]] virtual session_state state() = 0;
  [[nodiscard]] virtual session_id id() = 0;
  [[nodiscard]] virtual zxid seen() = 0;
  /// Returns null for an embedded server.
  [[nodiscard]] virtual blocking_session* native() noexcept = 0;
};

/// Begins to open a session, and does not wait for it.
/// @param timeout the session timeout. Default: that of the endpoint's settings, or 10 seconds.
[[nodiscard]] std::shared_ptr<blocking_transport>
open_transport(const endpoint& servers, listener events = {},
               std::optional<milliseconds> timeout = {});

}  // namespace troupe::client
