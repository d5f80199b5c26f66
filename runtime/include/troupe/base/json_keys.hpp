/// Finds repeated keys in JSON. Parsers disagree about their value, so Troupe refuses them.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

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

}  // namespace troupe
