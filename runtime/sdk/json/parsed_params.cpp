#include "runtime/sdk/json/parsed_params.hpp"

#include <new>

#include <nlohmann/json.hpp>

#include <troupe/sdk/recipe_schema.hpp>

namespace troupe::sdk::json {
namespace {

/// Returns the position of the quote that ends the string, or the size of the text.
std::size_t closing_quote(std::string_view text, std::size_t opening) {
  for (auto end = text.find('"', opening + 1); end != text.npos; end = text.find('"', end + 1)) {
    const auto backslashes = end - 1 - text.find_last_not_of('\\', end - 1);
    if (backslashes % 2 == 0) return end;
  }
  return text.size();
}

/// Runs before the parser, so that a hostile text cannot make it allocate much.
void check_limits(std::string_view text) {
  if (text.size() > max_json_bytes) exceed_limit("bytes of JSON", max_json_bytes, text.size());
  std::size_t depth = 0, values = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') i = closing_quote(text, i);
    const bool opens = c == '{' || c == '[';
    if (opens && ++depth > max_json_depth) exceed_limit("levels of nesting", max_json_depth, depth);
    if ((opens || c == ',') && ++values > max_json_values)
      exceed_limit("values", max_json_values, values);
    if ((c == '}' || c == ']') && depth > 0) --depth;
  }
}

/// For a text that simdjson rejects. simdjson does not report the position of an error, and also
/// rejects a byte order mark and integers beyond 64 bits, which clients may send.
std::string normalised(std::string_view text) {
  try {
    return nlohmann::json::parse(text).dump();
  } catch (const nlohmann::json::parse_error& error) {
    throw json_error{"invalid_json", "the parameters are not valid JSON at byte " +
                                         std::to_string(error.byte) + "; correct the syntax there"};
  } catch (const nlohmann::json::out_of_range&) {
    throw json_error{"invalid_json",
                     "the parameters contain a number that is too large; use a smaller one"};
  }
}

}  // namespace

void exceed_limit(const std::string& what, std::size_t limit, std::size_t size) {
  throw json_error{"limit_exceeded",
                   "the parameters exceed the limit of " + std::to_string(limit) + " " + what +
                       "; send smaller parameters",
                   {},
                   limit,
                   size};
}

parsed_params::parsed_params(std::string_view text) {
  if (text.empty()) text = "{}";
  check_limits(text);
  const bool is_valid = parse(text) || parse(normalised(text));
  if (!is_valid || !root_.is_object())
    throw json_error{"invalid_json", "the parameters must be a JSON object"};
}

bool parsed_params::parse(std::string_view text) {
  // simdjson counts the document as a level, and its default depth of 1,024 allocates 9 KB.
  auto error = parser_.allocate(text.size(), max_json_depth + 2);
  if (error == simdjson::SUCCESS) error = parser_.parse(text.data(), text.size()).get(root_);
  if (error == simdjson::MEMALLOC) throw std::bad_alloc{};
  return error == simdjson::SUCCESS;
}

}  // namespace troupe::sdk::json
