#include "actors/gateway/http/core/request_framer.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <string_view>
#include <utility>

namespace troupe::http {
namespace {

constexpr std::size_t max_token_bytes = 64;
constexpr std::string_view length_name = "content-length", coding_name = "transfer-encoding";

bool is_blank(char byte) { return byte == ' ' || byte == '\t'; }

char ascii_lower(char byte) {
  return byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte - 'A' + 'a') : byte;
}

bool parse_length(std::string_view text, int base, std::uint64_t& length) {
  const auto* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, length, base);
  return error == std::errc{} && stop == end;
}

bool is_name(std::string_view name, std::string_view lower_case) {
  return std::ranges::equal(name, lower_case, {}, ascii_lower);
}

/// Returns the number of bytes before the first control character.
std::size_t text_length(std::string_view bytes) {
  const auto is_control = [](unsigned char byte) { return byte < ' '; };
  return static_cast<std::size_t>(std::ranges::find_if(bytes, is_control) - bytes.begin());
}

/// Returns the length of the first line if it is a whole, ordinary field without effect on framing,
/// else zero.
std::size_t plain_field_length(std::string_view bytes) {
  const auto ends_name = [](unsigned char byte) { return byte == ':' || byte <= ' '; };
  const std::string_view name{bytes.begin(), std::ranges::find_if(bytes, ends_name)};
  auto rest = bytes.substr(name.size());
  if (!rest.starts_with(':') || is_name(name, length_name) || is_name(name, coding_name)) return 0;
  rest.remove_prefix(text_length(rest));
  return rest.starts_with("\r\n") ? bytes.size() - rest.size() + 2 : 0;
}

}  // namespace

std::size_t request_framer::filter(std::span<char> bytes) {
  std::size_t kept = 0;
  for (std::size_t next = 0; next < bytes.size() && !error_ && state_ != state::closed;) {
    if (const auto size = take_run({&bytes[next], bytes.size() - next}); size > 0) {
      if (kept != next) std::memmove(&bytes[kept], &bytes[next], size);
      kept += size;
      next += size;
      removed_ = 0;
    } else if (const char byte = bytes[next++]; take(byte)) {
      bytes[kept++] = byte;
      removed_ = 0;
    } else if (!error_ && ++removed_ > max_removed_bytes) {
      fail("the empty lines, chunk extensions or trailers exceed 16 KiB; send fewer of them");
    }
  }
  return kept;
}

std::size_t request_framer::take_run(std::string_view bytes) {
  if (after_cr_) return 0;
  if (state_ == state::other_line) return text_length(bytes);
  if (state_ == state::field_name && token_.empty()) {
    const auto size = plain_field_length(bytes);
    may_fold_ = may_fold_ || size > 0;
    return size;
  }
  if (state_ != state::fixed_body && state_ != state::chunk_data) return 0;
  const auto size = std::min<std::uint64_t>(remaining_, bytes.size());
  remaining_ -= size;
  if (remaining_ == 0) state_ = state_ == state::fixed_body ? state::idle : state::chunk_end;
  return size;
}

bool request_framer::take(char byte) {
  const bool follows_cr = std::exchange(after_cr_, byte == '\r');
  if (byte == '\0' || (follows_cr && byte != '\n'))
    return fail(
        "a line has a zero byte, or a carriage return without a line feed; remove that byte");
  if (byte == '\n') {
    if (!follows_cr && state_ > state::fixed_body)
      return fail("the lines of a chunked body must end with CRLF");
    return end_line();
  }
  if (byte == '\r') return state_ != state::idle && !in_trailer_field_;
  switch (state_) {
  case state::idle:
    state_ = state::other_line;
    has_length_ = is_chunked_ = false;
    return true;
  case state::field_name:
    return take_name(byte);
  case state::length_value:
  case state::coding_value:
    return take_value(byte);
  case state::chunk_size:
  case state::chunk_space:
    return take_chunk_header(byte);
  case state::chunk_extension:
    return false;
  case state::chunk_end:
    return fail("a chunk does not end at its declared size; correct the size");
  case state::trailer:
    in_trailer_field_ = true;
    return false;
  default:
    return true;
  }
}

bool request_framer::take_name(char byte) {
  if (is_blank(byte)) {
    if (!token_.empty())
      return fail("a header has white space in or after its name; write it as Name: value");
    if (!may_fold_) return fail("Content-Length and Transfer-Encoding must each be on one line");
    state_ = state::other_line;  // KJ joins the lines.
    return true;
  }
  if (byte != ':') {
    if (token_.size() < max_token_bytes) token_ += ascii_lower(byte);
    return true;
  }
  state_ = state::other_line;
  if (token_ == length_name) state_ = state::length_value;
  if (token_ == coding_name) state_ = state::coding_value;
  token_.clear();
  if (state_ == state::length_value ? has_length_ : state_ == state::coding_value && is_chunked_)
    return fail("a request may have only one Content-Length, and one Transfer-Encoding");
  return true;
}

bool request_framer::take_value(char byte) {
  if (is_blank(byte)) {
    if (!token_.empty() && token_.back() != ' ') token_ += ' ';
    return false;
  }
  if (token_.size() >= max_token_bytes)
    return fail(
        "Content-Length or Transfer-Encoding is too long; send one decimal number, or chunked");
  token_ += ascii_lower(byte);
  return true;
}

bool request_framer::take_chunk_header(char byte) {
  if (byte == ';' || is_blank(byte)) {
    state_ = byte == ';' ? state::chunk_extension : state::chunk_space;
    return false;
  }
  if (state_ == state::chunk_space || token_.size() == max_token_bytes)
    return fail("a chunk's size must be a hexadecimal number below 2^64");
  token_ += byte;
  return true;
}

bool request_framer::end_line() {
  switch (state_) {
  case state::idle:
    return false;
  case state::field_name:
    return token_.empty() ? end_head()
                          : fail("a header has no colon; write each header as Name: value");
  case state::length_value:
  case state::coding_value:
    return end_value();
  case state::chunk_size:
  case state::chunk_space:
  case state::chunk_extension:
    if (!parse_length(std::exchange(token_, {}), 16, remaining_))
      return fail("a chunk's size must be a hexadecimal number below 2^64");
    state_ = remaining_ == 0 ? state::trailer : state::chunk_data;
    return true;
  case state::chunk_end:
    state_ = state::chunk_size;
    return true;
  case state::trailer:
    if (std::exchange(in_trailer_field_, false)) return false;
    state_ = has_length_ ? state::closed : state::idle;
    return true;
  default:
    state_ = state::field_name;
    may_fold_ = true;
    return true;
  }
}

bool request_framer::end_value() {
  auto value = std::exchange(token_, {});
  if (value.ends_with(' ')) value.pop_back();
  if (state_ == state::length_value) {
    has_length_ = parse_length(value, 10, remaining_);
    if (!has_length_) return fail("Content-Length must be one decimal number below 2^64");
  } else {
    is_chunked_ = value == "chunked";
    if (!is_chunked_) {
      return fail("the only supported Transfer-Encoding is chunked",
                  value.ends_with("chunked") ? 501 : 400);
    }
  }
  state_ = state::field_name;
  may_fold_ = false;
  return true;
}

bool request_framer::end_head() {
  if (is_chunked_)
    state_ = state::chunk_size;
  else
    state_ = remaining_ > 0 ? state::fixed_body : state::idle;
  return true;
}

bool request_framer::fail(const char* reason, unsigned status) {
  error_ = {status, reason, state_ >= state::fixed_body};
  return false;
}

}  // namespace troupe::http
