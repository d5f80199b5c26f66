#include "runtime/sdk/json/parsed_params.hpp"

#include <algorithm>
#include <new>

#include <absl/container/inlined_vector.h>
#include <nlohmann/json.hpp>

#include <troupe/base/json_keys.hpp>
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

bool has_repeated_key(simdjson::dom::element value) {
  if (simdjson::dom::array items; value.get(items) == simdjson::SUCCESS) {
    bool found = false;
    for (const auto item : items)
      found = found || has_repeated_key(item);
    return found;
  }
  simdjson::dom::object object;
  if (value.get(object) != simdjson::SUCCESS) return false;
  absl::InlinedVector<std::string_view, 16> keys;
  for (const auto member : object) {
    if (has_repeated_key(member.value)) return true;
    keys.push_back(member.key);
  }
  std::ranges::sort(keys);
  return std::ranges::adjacent_find(keys) != keys.end();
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
  const bool is_original = parse(text);
  const bool is_valid = is_original || parse(normalised(text));
  if (!is_valid || !root_.is_object())
    throw json_error{"invalid_json", "the parameters must be a JSON object"};
  // Normalising drops repeated keys.
  if (is_original && !has_repeated_key(root_)) return;
  if (const auto repeated = find_repeated_key(text))
    throw json_error{"invalid_json", repeated->message, repeated->field};
}

bool parsed_params::parse(std::string_view text) {
  // simdjson counts the document as a level, and its default depth of 1,024 allocates 9 KB.
  auto error = parser_.allocate(text.size(), max_json_depth + 2);
  if (error == simdjson::SUCCESS) error = parser_.parse(text.data(), text.size()).get(root_);
  if (error == simdjson::MEMALLOC) throw std::bad_alloc{};
  return error == simdjson::SUCCESS;
}

}  // namespace troupe::sdk::json
