/// Parses the HTTP/1 requests of one connection (RFC 9112).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/gateway/http/core/head_normaliser.hpp"
#include "actors/gateway/http/core/request_head.hpp"

namespace troupe::http {

/// Beast parses an ordinary head that arrives at once, without a copy. Any other head passes the
/// `head_normaliser` first, line by line. The result does not depend on how the bytes are split.
class request_parser {
public:
  static constexpr std::size_t max_head_bytes = 128 << 10;
  /// The limit for empty lines before a request, for the extensions of a chunk, and for trailers.
  static constexpr std::size_t max_ignored_bytes = 16 << 10;

  enum class stage : std::uint8_t { head, body, complete, failed };

  request_parser();
  ~request_parser();

  /// Consumes `input` up to the end of the head. Requires the stage `head`.
  void read_head(std::string_view& input);
  /// Consumes `input` up to the end of the next data or of the body, and returns that data.
  /// Requires the stage `body`.
  std::string_view read_body(std::string_view& input);
  /// Goes from the stage `complete` to the next request's `head`.
  void next();

  [[nodiscard]] stage current() const noexcept { return stage_; }
  /// Whether a part of a head has arrived. Empty lines before it do not count.
  [[nodiscard]] bool has_partial_head() const noexcept { return head_bytes_ > 0; }
  /// Valid in the stages `body` and `complete`. The caller may move from it.
  [[nodiscard]] request_head& head() noexcept;
  /// Valid in the stage `failed`.
  [[nodiscard]] const parse_error& error() const noexcept { return error_; }

private:
  class beast_parser;
  /// What a body continues with.
  enum class body_part : std::uint8_t { data, chunk_end, chunk_size, trailer };

  bool read_ordinary_head(std::string_view& input);
  /// Returns whether `byte` completes `line_`.
  bool add_to_line(char byte);
  void take_head_byte(char byte);
  void end_head_line();
  void begin_body();
  void take_chunk_byte(char byte);
  void end_chunk_size();
  void count_ignored_byte();
  void fail(parse_error error);

  const std::unique_ptr<std::optional<beast_parser>> beast_;
  stage stage_ = stage::head;
  std::optional<head_normaliser> normaliser_;  ///< Set while a head is read line by line.
  std::string line_;                           ///< The current line, without its end.
  bool after_cr_ = false;                      ///< The previous byte of that line was a CR.
  std::size_t head_bytes_ = 0;                 ///< The size of the partial head.
  std::size_t ignored_bytes_ = 0;              ///< Counts towards `max_ignored_bytes`.
  body_part part_ = body_part::data;
  bool is_first_chunk_ = true;
  parse_error error_;
};

}  // namespace troupe::http
