/// Converts numbers to text and back, in the same way under every locale.
#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

namespace troupe::internal {

/// Returns nothing unless all of `text` is a number of this type.
/// @param base for an integer; the default is 10.
template <class Number, class... Base>
std::optional<Number> parse_number(std::string_view text, Base... base) {
  Number value{};
  const auto* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value, base...);
  if (error != std::errc{} || stop != end) return std::nullopt;
  return value;
}

/// Returns lower-case hexadecimal digits without a prefix, padded with zeros to `min_digits`.
inline std::string hex_number(std::uint64_t value, std::size_t min_digits = 1) {
  std::array<char, 16> digits{};
  auto* const end = std::to_chars(digits.data(), digits.data() + digits.size(), value, 16).ptr;
  const auto size = static_cast<std::size_t>(end - digits.data());
  std::string text(std::max(min_digits, size) - size, '0');
  text.append(digits.data(), size);
  return text;
}

/// Returns two lower-case hexadecimal digits for each byte.
template <class Bytes>
std::string hex_bytes(const Bytes& bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text(2 * bytes.size(), '0');
  auto next = text.begin();
  for (const auto byte : bytes) {
    const auto value = static_cast<unsigned char>(byte);
    *next++ = digits[value / 16U];
    *next++ = digits[value % 16U];
  }
  return text;
}

}  // namespace troupe::internal
