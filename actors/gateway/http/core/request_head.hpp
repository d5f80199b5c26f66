/// The head of an HTTP/1 request, reduced to what the gateway uses.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::http {

/// The values of the headers that the API reads. A repeated header becomes a list, which no check
/// accepts.
struct api_headers {
  std::optional<std::string> host, origin, content_type, authorization, session, idempotency_key,
      if_match, if_none_match, last_event_id, accept, requested_with, user_agent, content_range,
      retry, last_zxid, task, recipe_type;

  bool operator==(const api_headers&) const = default;
};

struct request_head {
  std::string method;
  std::string target;
  api_headers headers;
  std::optional<std::uint64_t> body_bytes = 0;  ///< Empty for a chunked body.
  bool is_http_1_0 = false;
  bool asks_for_close = false;
  bool has_content_coding = false;  ///< Content-Encoding names a coding, such as gzip.
  bool has_forwarding_header = false;
  bool expects_continue = false;

  /// Records a header that has no effect on where a request or its connection ends. `is_http_1_0`
  /// must be set before.
  void add_field(std::string_view name, std::string_view value);

  /// Whether the connection ends with this request.
  [[nodiscard]] bool is_last() const noexcept { return asks_for_close || is_http_1_0; }
  /// With its defaults, nginx adds no header, but speaks HTTP/1.0 and sends `Connection: close`.
  [[nodiscard]] bool is_proxied() const noexcept {
    return has_forwarding_header || (is_http_1_0 && asks_for_close);
  }

  bool operator==(const request_head&) const = default;
};

/// Why the bytes of a connection are no request. The connection closes after the response.
struct parse_error {
  std::string_view reason;
  unsigned status = 400;

  bool operator==(const parse_error&) const = default;
};

/// Compares without regard to the case of `text`.
[[nodiscard]] bool is_token(std::string_view text, std::string_view lower_case) noexcept;

}  // namespace troupe::http
