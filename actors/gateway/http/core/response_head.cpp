#include "actors/gateway/http/core/response_head.hpp"

#include <array>
#include <charconv>

#include <troupe/base/check.hpp>

namespace troupe::http {
namespace {

void append_number(std::string& out, std::uint64_t number, int base = 10) {
  std::array<char, 20> digits{};
  const auto* const end = std::to_chars(digits.begin(), digits.end(), number, base).ptr;
  out.append(digits.data(), static_cast<std::size_t>(end - digits.data()));
}

}  // namespace

body_framing append_head(std::string& out, const response_head& head) {
  TROUPE_CHECK(head.closes || !head.is_http_1_0, "an HTTP/1.0 request ends its connection");
  out += "HTTP/1.1 ";
  append_number(out, head.status);
  out += ' ';
  out += head.reason;
  if (head.closes) out += "\r\nConnection: close";
  const bool has_body = head.status != 204 && head.status != 304;
  const bool is_chunked = has_body && !head.body_bytes && !head.is_http_1_0;
  if (is_chunked) {
    out += "\r\nTransfer-Encoding: chunked";
  } else if (has_body && head.body_bytes && (*head.body_bytes > 0 || !head.answers_head)) {
    out += "\r\nContent-Length: ";
    append_number(out, *head.body_bytes);
  }
  out.append("\r\nDate: ").append(head.date).append("\r\n");
  if (!has_body || head.answers_head) return body_framing::none;
  return is_chunked ? body_framing::chunks : body_framing::plain;
}

void append_field(std::string& out, std::string_view name, std::string_view value) {
  TROUPE_AUDIT(value.find_first_of("\r\n") == value.npos, "a header's value is one line");
  out.append(name).append(": ").append(value).append("\r\n");
}

void append_chunk_size(std::string& out, std::uint64_t bytes) {
  TROUPE_CHECK(bytes > 0, "an empty chunk would end the body");
  append_number(out, bytes, 16);
  out += "\r\n";
}

}  // namespace troupe::http
