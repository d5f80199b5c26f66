/// The parameters of a call as simdjson's flat list of values.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <simdjson.h>

namespace troupe::sdk::json {

/// Throws the `json_error` for parameters that exceed a limit.
[[noreturn]] void exceed_limit(const std::string& what, std::size_t limit, std::size_t size);

/// Owns the values and strings of one JSON object. A zero byte follows each string.
class parsed_params {
public:
  /// An empty text stands for an empty object.
  /// @throws json_error if the text is not a JSON object, repeats a key, or exceeds a limit of
  /// `recipe_schema.hpp`.
  explicit parsed_params(std::string_view text);
  parsed_params(const parsed_params&) = delete;
  parsed_params& operator=(const parsed_params&) = delete;

  [[nodiscard]] simdjson::dom::object root() const { return root_.get_object().value_unsafe(); }

private:
  bool parse(std::string_view text);

  simdjson::dom::parser parser_;
  simdjson::dom::element root_;  ///< Points into `parser_`.
};

}  // namespace troupe::sdk::json
