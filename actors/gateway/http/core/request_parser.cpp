// The only file that includes Boost.
#include "actors/gateway/http/core/request_parser.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/rfc7230.hpp>
#include <boost/version.hpp>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::http {
namespace {

namespace beast = boost::beast;

constexpr parse_error invalid_request_line{
    "the request line must be METHOD TARGET HTTP/1.1; write a space in the target as %20"};
constexpr parse_error invalid_header{
    "a header is invalid; write each as Name: value, on one line and without control characters"};
constexpr parse_error invalid_framing{"send either one Content-Length with a decimal number below "
                                      "2^64, or one Transfer-Encoding: chunked, on one line"};
constexpr parse_error invalid_host{"send exactly one Host header; only HTTP/1.0 may omit it"};
constexpr parse_error invalid_chunk{
    "a chunk is invalid; send its size in hexadecimal, CRLF, that many bytes, and CRLF"};

std::string_view std_view(beast::string_view text) { return {text.data(), text.size()}; }

/// Whether `lines`, which end with CRLF, are a whole section. In a body, a section has the CRLF of
/// the previous chunk and a size line. After the size 0, it has trailers up to an empty line.
bool is_whole_section(std::string_view lines, bool is_head) {
  if (lines.ends_with("\r\n\r\n")) return true;
  if (is_head || lines == "\r\n") return false;
  const auto start = lines.rfind('\n', lines.size() - 2) + 1;
  auto last_line = lines.substr(start);
  return start <= 2 && take_number<std::uint64_t>(last_line, 16) != 0U;
}

}  // namespace

/// Parses one request.
class request_parser::beast_parser final : public beast::http::basic_parser<true> {
public:
  beast_parser() {
    header_limit(std::numeric_limits<std::uint32_t>::max());
    // Boost 1.74 refuses every length if the limit is `none`.
    body_limit(std::numeric_limits<std::uint64_t>::max());
  }

  /// Parses a whole section, or some data. Returns the parsed size, or the error.
  result<std::size_t, parse_error> parse(std::string_view input) {
    const bool is_body = is_header_done();
    input_end_ = input.data() + input.size();
    beast::error_code error;
    const auto size = put(boost::asio::const_buffer{input.data(), input.size()}, error);
    if (refusal_) return *refusal_;
    if (!error) return size;
    if (is_body) return invalid_chunk;
    if (error == beast::http::error::bad_content_length ||
        error == beast::http::error::bad_transfer_encoding)
      return invalid_framing;
    return has_request_line_ ? invalid_header : invalid_request_line;
  }

  request_head head;
  bool awaits_chunk = false;  ///< The body continues with a section, not with data.

private:
  void on_request_impl(beast::http::verb verb, beast::string_view method, beast::string_view target,
                       int version, beast::error_code& /*error*/) override {
    has_request_line_ = true;
    if (verb == beast::http::verb::unknown)
      refuse({"the method is unknown; use GET, HEAD, POST, PUT or DELETE", 501});
    head.method = std_view(method);
    head.target = std_view(target);
    head.is_http_1_0 = version == 10;
  }

  void on_field_impl(beast::http::field field, beast::string_view name, beast::string_view value,
                     beast::error_code& /*error*/) override {
    // Before Boost 1.90, trailers arrive here. They must not act as headers that no proxy has seen.
    if (is_header_done()) return;
    if (field == beast::http::field::host && head.headers.host) refuse(invalid_host);
    if (field == beast::http::field::content_length)
      check_framing(name, parse_number<std::uint64_t>(std_view(value)).has_value());
    else if (field == beast::http::field::transfer_encoding)
      check_framing(name, is_token(std_view(value), "chunked"));
    else if (field != beast::http::field::connection)
      head.add_field(std_view(name), std_view(value));
    else if (beast::http::token_list{value}.exists("close"))
      head.asks_for_close = true;
  }

  /// Beast also accepts lists, repeated lengths, unknown codings and folded lines. A proxy may end
  /// such a request in another place, which would let a client smuggle a second request past it.
  void check_framing(beast::string_view name, bool has_valid_value) {
    const std::string_view rest{name.data(), input_end_};
    const auto next_line = rest.substr(rest.find('\n') + 1);
    const bool is_folded = next_line.starts_with(' ') || next_line.starts_with('\t');
    if (std::exchange(has_framing_, true) || is_folded || !has_valid_value) refuse(invalid_framing);
  }

  void on_header_impl(beast::error_code& /*error*/) override {
    if (!head.headers.host && !head.is_http_1_0) refuse(invalid_host);
    awaits_chunk = chunked();
    head.body_bytes = chunked() ? std::nullopt : std::optional{content_length().value_or(0)};
  }

  std::size_t on_body_impl(beast::string_view data, beast::error_code& /*error*/) override {
    return data.size();
  }

  void on_chunk_header_impl(std::uint64_t /*size*/, beast::string_view /*extensions*/,
                            beast::error_code& /*error*/) override {
    awaits_chunk = false;
  }

  std::size_t on_chunk_body_impl(std::uint64_t remaining, beast::string_view data,
                                 beast::error_code& /*error*/) override {
    awaits_chunk = data.size() == remaining;
    return data.size();
  }

  void on_response_impl(int /*status*/, beast::string_view /*reason*/, int /*version*/,
                        beast::error_code& /*error*/) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>& /*length*/,
                         beast::error_code& /*error*/) override {}
  void on_finish_impl(beast::error_code& /*error*/) override {}
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(beast::http::field /*field*/, beast::string_view /*name*/,
                             beast::string_view /*value*/, beast::error_code& /*error*/) override {}
#endif

  void refuse(const parse_error& error) {
    if (!refusal_) refusal_ = error;
  }

  const char* input_end_ = nullptr;
  bool has_request_line_ = false;
  bool has_framing_ = false;
  std::optional<parse_error> refusal_;  ///< The first error that Beast itself does not find.
};

request_parser::request_parser() : beast_(std::make_unique<std::optional<beast_parser>>()) {}

request_parser::~request_parser() = default;

request_head& request_parser::head() noexcept { return (*beast_)->head; }

void request_parser::next() {
  TROUPE_CHECK(stage_ == stage::complete, "a request follows a complete one");
  stage_ = stage::head;
}

void request_parser::read_head(std::string_view& input) {
  TROUPE_CHECK(stage_ == stage::head, "a request has one head");
  // Some clients send a line end after a body (RFC 9112, section 2.2).
  if (partial_.empty())
    input.remove_prefix(std::min(input.find_first_not_of("\r\n"), input.size()));
  read_section(input);
}

std::string_view request_parser::read_body(std::string_view& input) {
  TROUPE_CHECK(stage_ == stage::body, "only an incomplete body is read");
  auto& parser = **beast_;
  if (parser.awaits_chunk) read_section(input);
  if (input.empty() || stage_ != stage::body) return {};
  const auto size = parser.parse(input);
  TROUPE_CHECK(size && *size > 0, "any bytes are valid data");
  if (parser.is_done()) stage_ = stage::complete;
  const auto data = input.substr(0, *size);
  input.remove_prefix(*size);
  return data;
}

void request_parser::read_section(std::string_view& input) {
  const bool is_head = stage_ == stage::head;
  const auto max_bytes = is_head ? max_head_bytes : max_ignored_bytes;
  const auto earlier_bytes = partial_.size();
  auto text = input.substr(0, max_bytes - earlier_bytes);
  if (earlier_bytes > 0) text = partial_.append(text);
  auto end = text.find('\n', earlier_bytes);
  for (; end != text.npos; end = text.find('\n', end + 1)) {
    const auto lines = text.substr(0, end + 1);
    if (lines.ends_with("\r\n") && !is_whole_section(lines, is_head)) continue;
    text = lines;
    break;
  }
  const bool has_end = end != text.npos;
  input.remove_prefix(text.size() - earlier_bytes);
  // A TLS, native or ZooKeeper client at this port sends zero bytes, and would wait for an answer.
  // Beast accepts a bare line feed in a chunk's extension, where a proxy may end the line.
  if (text.substr(earlier_bytes).contains('\0') || (has_end && !text.ends_with("\r\n")))
    fail({"a line has a zero byte, or does not end with CRLF; send plain HTTP/1.1"});
  else if (has_end)
    parse_section(text);
  else if (text.size() == max_bytes && is_head)
    fail({"the head exceeds 128 KiB; send fewer or shorter headers", 431});
  else if (text.size() == max_bytes)
    fail({"a chunk's extensions and trailers exceed 16 KiB; send fewer of them"});
  else if (earlier_bytes == 0)
    partial_ = text;
}

void request_parser::parse_section(std::string_view section) {
  auto& parser = stage_ == stage::head ? beast_->emplace() : **beast_;
  const auto size = parser.parse(section);
  if (!size) return fail(size.error());
  TROUPE_CHECK(*size == section.size(), "Beast ends a section where `is_whole_section` does");
  stage_ = parser.is_done() ? stage::complete : stage::body;
  if (!partial_.empty()) std::string{}.swap(partial_);
}

void request_parser::fail(parse_error error) {
  stage_ = stage::failed;
  error_ = error;
}

}  // namespace troupe::http
