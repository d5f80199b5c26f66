/// Formats messages, converts numbers and bytes to text and back, and reads text files. No
/// conversion here depends on the locale.
#pragma once

#include <algorithm>
#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <format>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <vector>

#include <troupe/base/result.hpp>

namespace troupe {

namespace detail {

/// Has no definition. The compiler names this function when it rejects a pattern.
void the_pattern_needs_one_field_for_each_argument();

/// A format string with `Fields` replacement fields. `std::format_string` would also check their
/// specifiers, but it compiles more slowly than the concatenation that it replaces.
template <std::size_t Fields>
struct format_pattern {
  // NOLINTNEXTLINE(google-explicit-constructor): A string literal converts to a pattern.
  consteval format_pattern(const char* literal) : text(literal) {
    std::size_t fields = 0;
    for (; *literal != '\0'; ++literal) {
      if (*literal != '{') continue;
      if (literal[1] == '{')
        ++literal;
      else
        ++fields;
    }
    if (fields != Fields) the_pattern_needs_one_field_for_each_argument();
  }

  const char* text;
};

/// Maps texts and integers to three types, so that most messages share their instantiations.
template <class T>
[[gnu::always_inline]] inline decltype(auto) format_argument(const T& value) {
  if constexpr (std::integral<T> && sizeof(T) > 1)
    return static_cast<std::conditional_t<std::is_signed_v<T>, std::int64_t, std::uint64_t>>(value);
  else if constexpr (requires { value.cStr(); })
    return std::string_view{value.cStr(), value.size()};
  else if constexpr (std::convertible_to<const T&, std::string_view>)
    return static_cast<std::string_view>(value);
  else
    return (value);
}

std::string format_erased(const char* pattern, std::format_args arguments);

template <class... Args>
[[gnu::noinline]] std::string format_mapped(const char* pattern, const Args&... arguments) {
  return format_erased(pattern, std::make_format_args(arguments...));
}

}  // namespace detail

/// Works like `std::format`, but compiles faster: `formatted("{} is at {:#x}", name, offset)`.
/// It also takes Cap'n Proto's texts. Each argument needs exactly one field, or the call does not
/// compile. A specifier that does not fit its argument throws `std::format_error`.
template <class... Args>
[[nodiscard, gnu::always_inline]] inline std::string
formatted(detail::format_pattern<sizeof...(Args)> pattern, const Args&... arguments) {
  return detail::format_mapped(pattern.text, detail::format_argument(arguments)...);
}

/// Returns the texts or integers in `parts`, with `separator` between them.
/// @param projection turns each part into a text or an integer, as `&server_id::value` does.
template <class Range, class Projection = std::identity>
[[nodiscard]] std::string joined(Range&& parts, std::string_view separator,
                                 Projection projection = {}) {
  std::string text;
  std::string_view before;
  for (const auto& part : parts) {
    const auto& shown = std::invoke(projection, part);
    text.append(before);
    if constexpr (std::integral<std::remove_cvref_t<decltype(shown)>>)
      text.append(std::to_string(shown));
    else
      text.append(detail::format_argument(shown));
    before = separator;
  }
  return text;
}

/// Removes a number from the front of `text`, and returns it. Without a number of this type there,
/// the function returns nothing and leaves `text` unchanged. A number has no `+`, `0x` or blanks.
/// A floating-point number may be `inf` or `nan`.
/// @param base for an integer; the default is 10.
template <class Number, class... Base>
[[nodiscard]] std::optional<Number> take_number(std::string_view& text, Base... base) noexcept {
  Number value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base...);
  if (error != std::errc{}) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return value;
}

/// Like `take_number`, but returns nothing unless all of `text` is the number.
template <class Number, class... Base>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text, Base... base) noexcept {
  const auto value = take_number<Number>(text, base...);
  return text.empty() ? value : std::nullopt;
}

/// Returns lower-case hexadecimal digits without a prefix, padded with zeros to `min_digits`.
[[nodiscard]] std::string hex_number(std::uint64_t value, std::size_t min_digits = 1);

/// Returns two lower-case hexadecimal digits for each byte.
[[nodiscard]] std::string to_hex(std::string_view bytes);

/// Returns nothing unless `text` consists of pairs of hexadecimal digits, in either case.
[[nodiscard]] std::optional<std::string> from_hex(std::string_view text);

/// Returns whether `text` has only lower-case hexadecimal digits. An empty text counts.
[[nodiscard]] constexpr bool is_lower_hex(std::string_view text) noexcept {
  return text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

/// Returns base64 with the standard alphabet and padding (RFC 4648).
[[nodiscard]] std::string to_base64(std::string_view bytes);

/// Returns nothing unless `text` is base64 with the standard alphabet. Its padding must be complete
/// or absent. Spaces, tabs, form feeds and line ends are skipped.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);

/// Returns the bytes of a contiguous range, such as a `std::array<std::uint8_t, 32>`.
template <class Bytes>
[[nodiscard]] std::string_view as_chars(const Bytes& bytes) noexcept {
  static_assert(sizeof(*bytes.begin()) == 1);
  return {reinterpret_cast<const char*>(std::to_address(bytes.begin())), bytes.size()};
}

/// Returns `text` without a UTF-8 byte order mark at its front.
[[nodiscard]] constexpr std::string_view without_byte_order_mark(std::string_view text) noexcept {
  constexpr std::string_view mark = "\xEF\xBB\xBF";
  return text.substr(text.starts_with(mark) ? mark.size() : 0);
}

/// The place where a file stops being UTF-8 text.
struct encoding_error {
  std::size_t line = 0;  ///< The first line is 1.

  /// The caller puts the file and the line before this message.
  static constexpr std::string_view message = "the text is not UTF-8; save the file as UTF-8";
};

/// Returns the text in a file's `bytes`, without a byte order mark. Invalid UTF-8 is an error, and
/// so is a zero byte, which UTF-16 has in every ASCII character.
[[nodiscard]] result<std::string_view, encoding_error> decode_text(std::string_view bytes);

/// Reads the file or pipe at `path` through `decode_text`. It fails for a text of more than
/// `max_bytes`, without reading the rest. Each error begins with `path`.
[[nodiscard]] result<std::string> read_text_file(const std::string& path, std::size_t max_bytes);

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
