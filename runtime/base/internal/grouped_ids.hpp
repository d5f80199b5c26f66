/// Reads the files `ensemble` and `origin` as releases 0.3.0 and 0.4.0 wrote them under a global
/// locale that groups digits: `id 6,8b7,09c,1d2,e3f,405`.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include <troupe/base/text.hpp>

namespace troupe::internal {

inline constexpr std::size_t id_digits = 16;

/// Returns `id` as a stream wrote it: first grouped, then padded.
/// @param grouping the sizes of the groups from the right; the last one repeats.
inline std::string grouped_id(std::uint64_t id, char separator, std::string_view grouping) {
  auto text = hex_number(id);
  for (auto left = text.size(); left > static_cast<std::size_t>(grouping.front());) {
    left -= static_cast<std::size_t>(grouping.front());
    text.insert(left, 1, separator);
    if (grouping.size() > 1) grouping.remove_prefix(1);
  }
  return std::string(id_digits - std::min(id_digits, text.size()), '0') + text;
}

/// Returns the 16 digits of a grouped id, and any other text unchanged. The files have no checksum,
/// so only the exact output of a locale counts.
inline std::string ungrouped_id(std::string_view text) {
  // libstdc++ replaces a separator of several bytes with its first byte or with one of these.
  const auto* const separator = std::ranges::find_if(text, [](char byte) {
    return std::string_view{",.' ?"}.find(byte) != std::string_view::npos ||
           static_cast<unsigned char>(byte) >= 0x80;
  });
  if (separator == text.end()) return std::string{text};
  std::string digits{text};
  std::erase(digits, *separator);
  if (const auto id = parse_number<std::uint64_t>(digits, 16)) {
    for (const auto* const grouping : {"\3", "\3\2", "\4", "\2\2\2\3"})  // All that glibc has.
      if (grouped_id(*id, *separator, grouping) == text) return hex_number(*id, id_digits);
  }
  return std::string{text};
}

/// Applies `ungrouped_id` to the value of each line `KEY VALUE`.
inline std::string with_ungrouped_ids(std::string_view file) {
  std::string text;
  for (const auto line : split(file, "\n")) {
    const auto value = line.find(' ') + 1;
    text.append(line.substr(0, value)).append(ungrouped_id(line.substr(value))).append("\n");
  }
  text.pop_back();
  return text;
}

}  // namespace troupe::internal
