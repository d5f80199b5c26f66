/// Parses the HTTP/1 requests of one connection (RFC 9112).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/gateway/http/core/request_head.hpp"

namespace troupe::http {

/// Gives Beast whole sections: a head, or the lines between the data of chunks. A section is copied
/// only if it arrives in parts. The result does not depend on how the bytes are split.
class request_parser {
public:
  static constexpr std::size_t max_head_bytes = 128 << 10;
  /// The limit for a chunk's size line. The last chunk's trailers count too.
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
  [[nodiscard]] bool has_partial_head() const noexcept {
    return stage_ == stage::head && !partial_.empty();
  }
  /// Valid in the stages `body` and `complete`. The caller may move from it.
  [[nodiscard]] request_head& head() noexcept;
  /// Valid in the stage `failed`.
  [[nodiscard]] const parse_error& error() const noexcept { return error_; }

private:
  class beast_parser;

  /// Consumes `input` up to the end of the current section, and parses that section.
  void read_section(std::string_view& input);
  void parse_section(std::string_view section);
  void fail(parse_error error);

  const std::unique_ptr<std::optional<beast_parser>> beast_;
  stage stage_ = stage::head;
  std::string partial_;  ///< The start of a section whose end has not arrived.
  parse_error error_;
};

}  // namespace troupe::http
