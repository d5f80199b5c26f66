/// What a request line asks for.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::http {

/// A path and the arguments behind its question mark, both decoded.
struct target {
  std::string path;
  std::vector<std::pair<std::string, std::string>> arguments;
  /// The host and port of an absolute target, which replace the Host header. Otherwise empty.
  std::string authority = {};
};

/// Parses `/path?name=value&...`, or the same after `http://authority` (RFC 9112, section 3.2).
/// Returns nothing for other forms, or if two hexadecimal digits do not follow a percent sign.
std::optional<target> parse_target(std::string_view text);

}  // namespace troupe::http
