/// The parameters of a call as simdjson's flat list of values.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <simdjson.h>

namespace troupe::sdk::json {

/// Copying a shorter string costs less than keeping track of it.
inline constexpr std::size_t min_referenced_string_bytes = 4096;

/// Throws the `json_error` for parameters that exceed a limit.
[[noreturn]] void exceed_limit(const std::string& what, std::size_t limit, std::size_t size);

/// Owns the values of one JSON object. simdjson copies each string twice, so a long string without
/// escapes stays in the text, and simdjson gets a placeholder instead.
class parsed_params {
public:
  /// An empty text stands for an empty object. The text must outlive this object.
  /// @throws json_error if the text is not a JSON object, repeats a key, or exceeds a limit of
  /// `recipe_schema.hpp`.
  explicit parsed_params(std::string_view text);
  parsed_params(const parsed_params&) = delete;
  parsed_params& operator=(const parsed_params&) = delete;

  [[nodiscard]] simdjson::dom::object root() const { return root_.get_object().value_unsafe(); }
  /// Returns nothing if the value is no string. Read string values only through this function. A
  /// zero byte follows each string that is shorter than `min_referenced_string_bytes`.
  [[nodiscard]] std::optional<std::string_view> string_of(simdjson::dom::element value) const;

private:
  bool parse(std::string_view text, bool is_padded = false);
  bool parse_with_placeholders(std::string_view text);

  std::vector<std::string_view> referenced_;  ///< The strings that have a placeholder, in order.
  simdjson::dom::parser parser_;
  simdjson::dom::element root_;  ///< Points into `parser_`.
};

}  // namespace troupe::sdk::json
