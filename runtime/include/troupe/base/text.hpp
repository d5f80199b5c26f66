/// Decodes UTF-8, and trims and splits text. Abseil is not used here, because the client library
/// and plugins do not link it.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

namespace troupe {

/// A decoded character.
struct utf8_character {
  char32_t code_point = 0;
  std::size_t bytes = 0;  ///< Zero if the text does not start with a valid character.
};

/// Decodes the first character. Stray or missing continuation bytes, overlong forms, surrogates and
/// code points above U+10FFFF are invalid (RFC 3629).
constexpr utf8_character decode_utf8(std::string_view text) noexcept {
  if (text.empty()) return {};
  const char32_t lead = static_cast<unsigned char>(text.front());
  if (lead < 0x80) return {lead, 1};
  const std::size_t bytes = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  if (lead < 0xc0 || lead >= 0xf8 || text.size() < bytes) return {};
  char32_t code_point = lead & (0x7fU >> bytes);
  for (const char next : text.substr(1, bytes - 1)) {
    if ((static_cast<unsigned char>(next) & 0xc0U) != 0x80U) return {};
    code_point = code_point << 6U | (static_cast<unsigned char>(next) & 0x3fU);
  }
  const char32_t smallest = bytes == 2 ? 0x80 : bytes == 3 ? 0x800 : 0x10000;
  const bool is_surrogate = code_point >= 0xd800 && code_point <= 0xdfff;
  if (code_point < smallest || code_point > 0x10ffff || is_surrogate) return {};
  return {code_point, bytes};
}

constexpr bool is_utf8(std::string_view text) noexcept {
  while (const auto bytes = decode_utf8(text).bytes)
    text.remove_prefix(bytes);
  return text.empty();
}

/// Returns at most `max_bytes` of `text`, without cutting a character in two.
constexpr std::string_view utf8_prefix(std::string_view text, std::size_t max_bytes) {
  if (text.size() <= max_bytes) return text;
  while (max_bytes > 0 && (static_cast<unsigned char>(text[max_bytes]) & 0xc0U) == 0x80U)
    --max_bytes;
  return text.substr(0, max_bytes);
}

/// Removes spaces, tabs and carriage returns from both ends.
constexpr std::string_view trim_blanks(std::string_view text) noexcept {
  constexpr std::string_view blanks = " \t\r";
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

/// Splits at each of the `separators`. Returns at least one part, and keeps empty parts.
inline std::vector<std::string_view> split(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  for (;;) {
    const auto end = text.find_first_of(separators);
    parts.push_back(text.substr(0, end));
    if (end == std::string_view::npos) return parts;
    text.remove_prefix(end + 1);
  }
}

/// Replacements for `<cctype>`, which follows the locale of the application that embeds Troupe.
/// They take a `char` or an `unsigned char`.
namespace ascii {

constexpr bool is_upper(int byte) noexcept { return byte >= 'A' && byte <= 'Z'; }
constexpr bool is_lower(int byte) noexcept { return byte >= 'a' && byte <= 'z'; }
constexpr bool is_alpha(int byte) noexcept { return is_upper(byte) || is_lower(byte); }
constexpr bool is_alnum(int byte) noexcept {
  return is_alpha(byte) || (byte >= '0' && byte <= '9');
}
constexpr char to_lower(int byte) noexcept {
  return static_cast<char>(is_upper(byte) ? byte - 'A' + 'a' : byte);
}
constexpr char to_upper(int byte) noexcept {
  return static_cast<char>(is_lower(byte) ? byte - 'a' + 'A' : byte);
}

}  // namespace ascii

}  // namespace troupe
