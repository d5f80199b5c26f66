/// Serves one request of the HTTP API on a connection.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <kj/compat/http.h>

#include <troupe/sdk/pacer.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/gateway/http/access/access_control.hpp"
#include "actors/gateway/http/api/host_calls.hpp"
#include "actors/gateway/http/api/input_budget.hpp"
#include "actors/gateway/http/api/message.hpp"
#include "actors/gateway/http/api/output_budget.hpp"
#include "actors/gateway/http/api/recipe_catalog.hpp"
#include "actors/gateway/http/api/waiting_requests.hpp"
#include "actors/gateway/http/public_url.hpp"

namespace troupe::http {

struct api_settings {
  api_limits limits;
  std::vector<std::string> allowed_hosts;
  std::size_t max_waiting = 0;     ///< The limit of watches and blocking calls together.
  nanoseconds io_timeout{0};       ///< The time to read a body, or to write a response or an event.
  std::size_t max_held_bytes = 0;  ///< Half is for input, and half for output.
  public_url proxy = {};           ///< Empty without the option `public_url`.
};

/// What all requests of one gateway share.
struct api_context {
  api_context(api_settings configured, sdk::ports& system, host_calls calls, const char* challenge,
              sdk::metrics& metrics);

  api_settings settings;
  sdk::ports& ports;
  host_calls host;
  const char* bearer_challenge = nullptr;  ///< For status 401; null if there are no tokens.
  recipe_catalog recipes = {};
  waiting_requests waiting;
  sdk::pacer pacer;
  encoding_cache encodings;
  input_budget input;
  output_budget output;
};

/// A connection as the API sees it.
class api_connection {
public:
  [[nodiscard]] virtual const std::string& peer_address() const = 0;
  /// Throws `api_error` for invalid credentials.
  virtual api_caller identify(const api_headers& headers) = 0;
  [[nodiscard]] virtual const access_control& access() const = 0;
  /// Throws `api_error` unless the caller may use an administrative route. It can change
  /// `peer_address`, which takes the privileges of a loopback client away.
  virtual void require_admin(const api_request& request) = 0;
  /// If that has happened, adds the reason to an error with status 401 or 403.
  virtual void explain_denial(api_error& error) const = 0;
  /// With `privileged`, the commands run even if `four_letter_words` disables them.
  virtual kj::Promise<zookeeper_clients> ask_zookeeper_clients(bool privileged) = 0;
  [[nodiscard]] virtual bool is_http_1_0() const = 0;
  /// The headers that every response of the API has.
  virtual kj::HttpHeaders new_headers() = 0;
  /// Sends the interim response 100.
  virtual kj::Promise<void> send_continue() = 0;
  /// Until this call, the gateway may close the connection to make room for another one.
  virtual void body_received() = 0;
  /// Closes the connection after this response.
  virtual void close_after_response() = 0;
  /// Resolves when the client has disconnected.
  virtual kj::Promise<void> when_closed() = 0;
  /// Without a size, the body is chunked, or for HTTP/1.0 ends with the connection.
  virtual kj::Own<kj::AsyncOutputStream> send_head(unsigned status, const char* text,
                                                   const kj::HttpHeaders& headers,
                                                   kj::Maybe<std::uint64_t> size) = 0;

protected:
  ~api_connection() = default;
};

[[nodiscard]] bool is_api_path(std::string_view path) noexcept;

/// A repeated header becomes a list, which no check accepts.
api_headers read_api_headers(const kj::HttpHeaders& headers);

/// The references outlive the promise. Dropping the promise cancels the request.
kj::Promise<void> serve_api(api_context& context, api_connection& connection, kj::HttpMethod method,
                            target requested, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body);

/// Returns the bytes of a whole response that ends a connection without a usable request.
std::string closing_response(const api_error& error, const std::string& date);

}  // namespace troupe::http
