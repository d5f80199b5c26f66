/// The encodings of a counter, and addition within bounds.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/text.hpp>

namespace synchronization {

enum class encoding : std::uint8_t { ascii, i32be, i64be };
enum class overflow : std::uint8_t { error, saturate, wrap };

/// Both ends are included.
struct bounds {
  std::int64_t min = std::numeric_limits<std::int64_t>::min();
  std::int64_t max = std::numeric_limits<std::int64_t>::max();
};

constexpr bounds range_of(encoding format) {
  using narrow = std::numeric_limits<std::int32_t>;
  return format == encoding::i32be ? bounds{narrow::min(), narrow::max()} : bounds{};
}

/// `value` must lie within `range_of(format)`.
inline std::string encode(std::int64_t value, encoding format) {
  if (format == encoding::ascii) return std::to_string(value);
  std::string bytes(format == encoding::i32be ? 4 : 8, '\0');
  auto bits = static_cast<std::uint64_t>(value);
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte, bits >>= 8U)
    *byte = static_cast<char>(bits & 0xffU);
  return bytes;
}

/// Empty data is zero. Returns nothing if the data is not in this encoding.
inline std::optional<std::int64_t> decode(std::string_view bytes, encoding format) {
  if (bytes.empty()) return 0;
  if (format == encoding::ascii) return troupe::parse_number<std::int64_t>(bytes);
  if (bytes.size() != (format == encoding::i32be ? 4U : 8U)) return std::nullopt;
  std::uint64_t bits = 0;
  for (const char byte : bytes)
    bits = (bits << 8U) | static_cast<unsigned char>(byte);
  if (format == encoding::i32be) return static_cast<std::int32_t>(bits);
  return static_cast<std::int64_t>(bits);
}

/// Returns a value within `allowed`, which must not be empty. Returns nothing if the sum lies
/// outside and `policy` is `error`.
inline std::optional<std::int64_t> add_within(std::int64_t value, std::int64_t delta,
                                              bounds allowed, overflow policy) {
  __extension__ using wide = __int128;
  const wide sum = wide{value} + delta;
  const wide nearest = std::clamp<wide>(sum, allowed.min, allowed.max);
  if (sum == nearest || policy == overflow::saturate) return static_cast<std::int64_t>(nearest);
  if (policy == overflow::error) return std::nullopt;
  const wide size = wide{allowed.max} - allowed.min + 1;
  return static_cast<std::int64_t>(allowed.min + ((sum - allowed.min) % size + size) % size);
}

}  // namespace synchronization
