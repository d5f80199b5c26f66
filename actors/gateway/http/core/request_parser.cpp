// The only file that includes Boost.
#include "actors/gateway/http/core/request_parser.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <boost/beast/http/basic_parser.hpp>
#include <boost/version.hpp>

#include <troupe/base/check.hpp>

namespace troupe::http {
namespace {

namespace beast = boost::beast;

constexpr std::size_t max_size_digits = 64;
constexpr parse_error invalid_chunk_size{"a chunk's size must be a hexadecimal number below 2^64"};

std::string_view std_view(beast::string_view text) { return {text.data(), text.size()}; }

}  // namespace

/// Parses one request. It refuses a head on which `head_normaliser` could disagree with Beast.
class request_parser::beast_parser final : public beast::http::basic_parser<true> {
public:
  /// With `is_normal_form`, the head comes from `head_normaliser`.
  explicit beast_parser(bool is_normal_form) : is_normal_form_(is_normal_form) {
    header_limit(std::numeric_limits<std::uint32_t>::max());
    // Boost 1.74 refuses every length if the limit is `none`.
    body_limit(std::numeric_limits<std::uint64_t>::max());
  }

  /// Parses a whole head, a chunk's header or some data. Returns the size, or nothing on failure.
  std::optional<std::size_t> parse(std::string_view input) {
    input_end_ = input.data() + input.size();
    beast::error_code error;
    const auto size = put(boost::asio::const_buffer{input.data(), input.size()}, error);
    return error ? std::nullopt : std::optional{size};
  }

  request_head head;
  bool ends_chunk = false;  ///< The latest data was the rest of its chunk.

private:
  void on_request_impl(beast::http::verb /*known*/, beast::string_view method,
                       beast::string_view target, int version, beast::error_code& error) override {
    if (!is_known_method(std_view(method))) error = beast::http::error::bad_method;
    head.method = std_view(method);
    if (is_normal_form_)
      head.target = head_normaliser::unescape(std_view(target));
    else
      head.target = std_view(target);
    head.is_http_1_0 = version == 10;
  }

  void on_field_impl(beast::http::field field, beast::string_view name, beast::string_view value,
                     beast::error_code& error) override {
    const bool is_length = field == beast::http::field::content_length;
    if (is_length || field == beast::http::field::transfer_encoding) {
      if (!is_plain_framing(is_length, name.data(), std_view(value)))
        error = beast::http::error::bad_value;
    } else if (is_normal_form_) {
      head.add_field(std_view(name), head_normaliser::unescape(std_view(value)));
    } else {
      head.add_field(std_view(name), std_view(value));
    }
  }

  /// Beast also accepts lists, repeated lengths, unknown codings and folded lines.
  bool is_plain_framing(bool is_length, const char* line_start, std::string_view value) {
    const std::string_view rest{line_start, input_end_};
    const auto next_line = rest.substr(rest.find('\n') + 1);
    if (std::exchange(has_framing_, true) || next_line.starts_with(' ') ||
        next_line.starts_with('\t'))
      return false;
    if (!is_length) return is_token(value, "chunked");
    return value.size() <= max_size_digits &&
           std::ranges::all_of(value, [](char byte) { return byte >= '0' && byte <= '9'; });
  }

  void on_header_impl(beast::error_code& /*error*/) override {
    head.body_bytes = chunked() ? std::nullopt : std::optional{content_length().value_or(0)};
  }

  std::size_t on_body_impl(beast::string_view data, beast::error_code& /*error*/) override {
    return data.size();
  }

  std::size_t on_chunk_body_impl(std::uint64_t remaining, beast::string_view data,
                                 beast::error_code& /*error*/) override {
    ends_chunk = data.size() == remaining;
    return data.size();
  }

  void on_response_impl(int /*status*/, beast::string_view /*reason*/, int /*version*/,
                        beast::error_code& /*error*/) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>& /*length*/,
                         beast::error_code& /*error*/) override {}
  void on_chunk_header_impl(std::uint64_t /*size*/, beast::string_view /*extensions*/,
                            beast::error_code& /*error*/) override {}
  void on_finish_impl(beast::error_code& /*error*/) override {}
#if BOOST_VERSION >= 109000
  /// Beast receives no trailers, because `take_chunk_byte` skips them.
  void on_trailer_field_impl(beast::http::field /*field*/, beast::string_view /*name*/,
                             beast::string_view /*value*/, beast::error_code& /*error*/) override {}
#endif

  const bool is_normal_form_;
  const char* input_end_ = nullptr;
  bool has_framing_ = false;
};

request_parser::request_parser() : beast_(std::make_unique<std::optional<beast_parser>>()) {}

request_parser::~request_parser() = default;

request_head& request_parser::head() noexcept { return (*beast_)->head; }

void request_parser::next() {
  TROUPE_CHECK(stage_ == stage::complete, "a request follows a complete one");
  stage_ = stage::head;
  ignored_bytes_ = 0;
}

void request_parser::read_head(std::string_view& input) {
  TROUPE_CHECK(stage_ == stage::head, "a request has one head");
  if (input.empty()) return;
  if (!normaliser_) {
    if (read_ordinary_head(input)) return begin_body();
    normaliser_.emplace();
  }
  for (; !input.empty() && stage_ == stage::head; input.remove_prefix(1))
    take_head_byte(input.front());
}

bool request_parser::read_ordinary_head(std::string_view& input) {
  const auto size = beast_->emplace(false).parse(input.substr(0, max_head_bytes));
  if (size) input.remove_prefix(*size);
  return size.has_value();
}

bool request_parser::add_to_line(char byte) {
  const bool follows_cr = std::exchange(after_cr_, byte == '\r');
  if (byte == '\0' || (follows_cr && byte != '\n'))
    fail({"a line has a zero byte, or a carriage return without a line feed; remove that byte"});
  else if (byte == '\n' && !follows_cr && stage_ == stage::body)
    fail({"the lines of a chunked body must end with CRLF"});
  else if (byte == '\n')
    return true;
  else if (byte != '\r')
    line_ += byte;
  return false;
}

void request_parser::take_head_byte(char byte) {
  const bool ends_line = add_to_line(byte);
  if (stage_ == stage::failed) return;
  if (head_bytes_ == 0 && line_.empty()) return count_ignored_byte();
  if (++head_bytes_ > max_head_bytes)
    return fail({"the head exceeds 128 KiB", 431, parse_error::response::none});
  if (ends_line) end_head_line();
}

void request_parser::end_head_line() {
  const auto line = std::exchange(line_, {});
  if (const auto error = normaliser_->add_line(line)) return fail(*error);
  if (!line.empty()) return;
  // Only a header's name can still be invalid.
  if (!beast_->emplace(true).parse(normaliser_->text()))
    return fail(
        {"The headers sent by your client are not valid.", 400, parse_error::response::page});
  head().has_two_lengths = normaliser_->has_two_lengths();
  normaliser_.reset();
  begin_body();
}

void request_parser::begin_body() {
  TROUPE_CHECK((*beast_)->is_header_done(), "a body follows a whole head");
  stage_ = (*beast_)->is_done() ? stage::complete : stage::body;
  part_ = head().body_bytes ? body_part::data : body_part::chunk_size;
  is_first_chunk_ = true;
  head_bytes_ = ignored_bytes_ = 0;
}

std::string_view request_parser::read_body(std::string_view& input) {
  TROUPE_CHECK(stage_ == stage::body, "only an incomplete body is read");
  for (; !input.empty() && stage_ == stage::body && part_ != body_part::data;
       input.remove_prefix(1))
    take_chunk_byte(input.front());
  if (input.empty() || stage_ != stage::body) return {};
  auto& parser = **beast_;
  const auto size = parser.parse(input);
  TROUPE_CHECK(size.value_or(0) > 0, "any bytes are valid data");
  if (parser.is_done()) stage_ = stage::complete;
  if (parser.ends_chunk) part_ = body_part::chunk_end;
  const auto data = input.substr(0, *size);
  input.remove_prefix(*size);
  return data;
}

/// Beast would buffer extensions and trailers without a limit, and refuse some that are harmless.
void request_parser::take_chunk_byte(char byte) {
  const bool ends_line = add_to_line(byte);
  if (stage_ == stage::failed) return;
  if (part_ == body_part::chunk_end) {
    if (!line_.empty())
      return fail({"a chunk does not end at its declared size; correct the size"});
    if (ends_line) part_ = body_part::chunk_size;
  } else if (part_ == body_part::trailer) {
    if (!line_.empty())
      count_ignored_byte();
    else if (ends_line)
      stage_ = stage::complete;
    if (ends_line) line_ = std::string{};
  } else if (ends_line) {
    end_chunk_size();
  } else if (byte != '\r' && (ignored_bytes_ > 0 || byte == ';' || byte == ' ' || byte == '\t')) {
    count_ignored_byte();
  } else if (ignored_bytes_ == 0 && line_.size() > max_size_digits) {
    fail(invalid_chunk_size);
  }
}

void request_parser::end_chunk_size() {
  const auto line = std::exchange(line_, {});
  auto digits = std::string_view{line}.substr(0, line.find(';'));
  digits = digits.substr(0, digits.find_last_not_of(" \t") + 1);
  // For Beast, the end of a chunk belongs to the next header, and an empty line to the last one.
  std::string header = std::exchange(is_first_chunk_, false) ? "" : "\r\n";
  header.append(digits).append("\r\n\r\n");
  auto& parser = **beast_;
  if (!parser.parse(header)) return fail(invalid_chunk_size);
  part_ = parser.is_done() ? body_part::trailer : body_part::data;
  ignored_bytes_ = 0;
}

void request_parser::count_ignored_byte() {
  if (++ignored_bytes_ > max_ignored_bytes)
    fail({"the empty lines, chunk extensions or trailers exceed 16 KiB; send fewer of them"});
}

void request_parser::fail(parse_error error) {
  stage_ = stage::failed;
  error_ = error;
}

}  // namespace troupe::http
