#include "runtime/sdk/json/parsed_params.hpp"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <new>
#include <utility>

#include <absl/container/inlined_vector.h>
#include <nlohmann/json.hpp>

#include <troupe/base/check.hpp>
#include <troupe/base/json_keys.hpp>
#include <troupe/base/text.hpp>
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

/// A placeholder is a zero byte, which JSON can write only like this, and the string's index.
constexpr std::string_view placeholder_prefix = "\\u0000";

/// Whether a long string is valid JSON between quotes, and stands for its own bytes.
bool is_verbatim(std::string_view content) {
  if (content.find('\\') != content.npos) return false;
  constexpr std::uint64_t each_byte = 0x0101010101010101;
  std::uint64_t word = 0, borrows = 0;
  for (std::size_t at = 0; at < content.size(); at += sizeof word) {
    std::memcpy(&word, content.data() + std::min(at, content.size() - sizeof word), sizeof word);
    // Sets the top bit of a byte only if the word has a control character.
    borrows |= (word - ' ' * each_byte) & ~word;
  }
  return (borrows & 0x80 * each_byte) == 0 && simdjson::validate_utf8(content);
}

/// Returns the contents of the long string values that need no parser, in order. Returns none if a
/// string of the text could be mistaken for a placeholder.
std::vector<std::string_view> long_verbatim_strings(std::string_view text) {
  std::vector<std::string_view> found;
  if (text.size() < min_referenced_string_bytes) return found;
  for (auto opening = text.find('"'); opening != text.npos;) {
    const auto closing = closing_quote(text, opening);
    const auto content = text.substr(opening + 1, closing - opening - 1);
    if (content.starts_with(placeholder_prefix)) return {};
    if (content.size() >= min_referenced_string_bytes) {
      const auto next = text.find_first_not_of(" \t\r\n", closing + 1);
      const bool is_value = next != text.npos && text[next] != ':';
      if (is_value && is_verbatim(content)) found.push_back(content);
    }
    opening = text.find('"', closing + 1);
  }
  return found;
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
    throw json_error{
        "invalid_json",
        formatted("the parameters are not valid JSON at byte {}; correct the syntax there",
                  error.byte)};
  } catch (const nlohmann::json::out_of_range&) {
    throw json_error{"invalid_json",
                     "the parameters contain a number that is too large; use a smaller one"};
  }
}

}  // namespace

void exceed_limit(const std::string& what, std::size_t limit, std::size_t size) {
  throw json_error{
      "limit_exceeded",
      formatted("the parameters exceed the limit of {} {}; send smaller parameters", limit, what),
      {},
      limit,
      size};
}

parsed_params::parsed_params(std::string_view text) {
  if (text.empty()) text = "{}";
  check_limits(text);
  const bool is_original = parse_with_placeholders(text);
  const bool is_valid = is_original || parse(normalised(text));
  if (!is_valid || !root_.is_object())
    throw json_error{"invalid_json", "the parameters must be a JSON object"};
  // Normalising drops repeated keys.
  if (is_original && !has_repeated_key(root_)) return;
  if (const auto repeated = find_repeated_key(text))
    throw json_error{"invalid_json", repeated->message, repeated->field};
}

std::optional<std::string_view> parsed_params::string_of(simdjson::dom::element value) const {
  std::string_view text;
  if (value.get(text) != simdjson::SUCCESS) return std::nullopt;
  if (referenced_.empty() || !text.starts_with('\0')) return text;
  text.remove_prefix(1);
  const auto index = take_number<std::size_t>(text).value_or(referenced_.size());
  TROUPE_CHECK(index < referenced_.size(), "only a placeholder starts with a zero byte");
  return referenced_[index];
}

bool parsed_params::parse_with_placeholders(std::string_view text) {
  auto strings = long_verbatim_strings(text);
  if (strings.empty()) return parse(text);
  std::string outline;
  const char* rest = text.data();
  for (std::size_t i = 0; i < strings.size(); ++i) {
    outline.append(rest, strings[i].data()).append(placeholder_prefix).append(std::to_string(i));
    rest = strings[i].data() + strings[i].size();
  }
  const auto size = outline.append(rest, text.data() + text.size()).size();
  outline.append(simdjson::SIMDJSON_PADDING, ' ');
  if (!parse({outline.data(), size}, true)) return false;
  referenced_ = std::move(strings);
  return true;
}

bool parsed_params::parse(std::string_view text, bool is_padded) {
  // simdjson counts the document as a level, and its default depth of 1,024 allocates 9 KB.
  auto error = parser_.allocate(text.size(), max_json_depth + 2);
  if (error == simdjson::SUCCESS)
    error = parser_.parse(text.data(), text.size(), !is_padded).get(root_);
  if (error == simdjson::MEMALLOC) throw std::bad_alloc{};
  return error == simdjson::SUCCESS;
}

}  // namespace troupe::sdk::json
