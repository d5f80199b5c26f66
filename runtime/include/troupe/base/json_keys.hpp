/// Finds repeated keys in JSON, and writes JSON strings. Parsers disagree about the value of a
/// repeated key, so Troupe refuses it.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

struct repeated_key {
  std::string field;    ///< Its place, such as `locks[0].path`, with long keys shortened.
  std::string message;  ///< The error for the sender.
};

/// Returns the first key that an object of `json` has twice, before any syntax error. It parses the
/// text, so call it only if a cheaper check has found a repetition, or off the hot path.
std::optional<repeated_key> find_repeated_key(std::string_view json);

/// Returns `text` in quotes and with escapes, and replaces invalid UTF-8. A module that needs no
/// more of JSON than this does not have to compile nlohmann's header.
std::string json_string(std::string_view text);

/// Returns the integer that a JSON number such as `5.0` or `1e3` stands for. Returns nothing for a
/// fraction, and for a number so large that its parser may have rounded it.
inline std::optional<std::int64_t> json_whole_number(double number) {
  if (std::abs(number) >= 0x1p53 || std::trunc(number) != number) return std::nullopt;
  return static_cast<std::int64_t>(number);
}

}  // namespace troupe
