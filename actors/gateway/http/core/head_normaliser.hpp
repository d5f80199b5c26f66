/// Rewrites the head of a request into the form that Beast's parser accepts.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/gateway/http/core/request_head.hpp"

namespace troupe::http {

/// The gateway accepts more than Beast: any white space and any version in the request line, any
/// bytes in the target and in values, and Content-Length beside chunks. It also refuses more: every
/// head whose body a proxy could frame in another way.
///
/// In the result, the target and the values are escaped, and at most one field gives the framing.
class head_normaliser {
public:
  /// Takes the next line without its end. An empty line ends the head, and must not be the first.
  [[nodiscard]] std::optional<parse_error> add_line(std::string_view line);

  /// The normal form, once the head has ended without an error.
  [[nodiscard]] const std::string& text() const noexcept { return text_; }
  [[nodiscard]] bool has_two_lengths() const noexcept { return is_chunked_ && !length_.empty(); }

  /// Restores the target or a value of the normal form.
  [[nodiscard]] static std::string unescape(std::string_view escaped);

private:
  enum class line_kind { none, request_line, framing_field, empty_field, field };

  void add_request_line(std::string_view line);
  std::optional<parse_error> add_field(std::string_view line);
  std::optional<parse_error> add_framing_field(bool is_length, std::string_view value);
  std::optional<parse_error> add_folded_line(std::string_view line);
  void append_escaped(std::string_view bytes);

  std::string text_;  ///< Its last line has no end yet.
  line_kind previous_ = line_kind::none;
  std::string length_;  ///< The value of Content-Length; empty without one.
  bool is_chunked_ = false;
  /// The head's end reports it, so that the client can send the whole head.
  std::optional<parse_error> request_line_error_;
};

}  // namespace troupe::http
