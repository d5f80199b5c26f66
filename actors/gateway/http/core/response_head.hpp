/// Writes the head of an HTTP/1.1 response, and chooses the framing of its body.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::http {

struct response_head {
  unsigned status = 200;
  std::string_view reason;
  std::optional<std::uint64_t> body_bytes;  ///< Empty for a stream.
  std::string_view date;
  bool answers_head = false;  ///< The request's method is HEAD.
  bool is_http_1_0 = false;   ///< The request's version, which has no chunks.
  bool closes = false;        ///< The connection ends with this response.
};

enum class body_framing : std::uint8_t {
  none,   ///< No body may follow.
  plain,  ///< The body has the announced size, or ends with the connection.
  chunks
};

/// Appends the status line and the headers for framing and date. The caller adds its own headers
/// and the empty line.
body_framing append_head(std::string& out, const response_head& head);
/// `value` has no line break.
void append_field(std::string& out, std::string_view name, std::string_view value);
/// `bytes` is positive.
void append_chunk_size(std::string& out, std::uint64_t bytes);

}  // namespace troupe::http
