#include "actors/tree/core/state/distinguished_name.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include <troupe/base/text.hpp>

namespace troupe::tree {
namespace {

struct name_attribute {
  std::string_view keyword;
  std::string_view value;  ///< Still escaped.
  char separator = '\0';   ///< The `,` or `+` that follows; none after the last attribute.
};

/// Removes the text up to the first unescaped character in `stops` from `rest`, and returns it
/// without unescaped spaces at its ends.
std::string_view take_name_part(std::string_view& rest, std::string_view stops) {
  rest.remove_prefix(std::min(rest.size(), rest.find_first_not_of(' ')));
  std::size_t stop = 0, end = 0;
  while (stop < rest.size() && stops.find(rest[stop]) == std::string_view::npos) {
    const char first = rest[stop];
    stop = std::min(rest.size(), stop + (first == '\\' ? 2 : 1));
    if (first != ' ') end = stop;
  }
  const auto part = rest.substr(0, end);
  rest.remove_prefix(stop);
  return part;
}

std::optional<name_attribute> take_attribute(std::string_view& rest) {
  name_attribute taken{take_name_part(rest, "=,+"), {}};
  if (!rest.starts_with('=')) return std::nullopt;
  rest.remove_prefix(1);
  taken.value = take_name_part(rest, ",+");
  if (rest.empty()) return taken;
  taken.separator = rest.front();
  rest.remove_prefix(1);
  return taken;
}

bool is_same_keyword(std::string_view first, std::string_view second) {
  const auto upper = [](char c) { return c >= 'a' && c <= 'z' ? c - 'a' + 'A' : int{c}; };
  return std::ranges::equal(first, second, {}, upper, upper);
}

bool is_printed_attribute(const name_attribute& attribute) {
  constexpr std::array<std::string_view, 12> keywords{"CN",     "C",  "L",   "ST",  "O",   "OU",
                                                      "STREET", "DC", "UID", "URI", "DNS", "EMAIL"};
  constexpr std::string_view special = ",=+<>#;\"\\";
  constexpr auto none = std::string_view::npos;
  const auto keyword = attribute.keyword, value = attribute.value;
  const bool is_hex = value.starts_with('#') && is_lower_hex(value.substr(1));
  if (!keyword.empty() && keyword.find_first_not_of("0123456789.") == none) return is_hex;
  if (std::ranges::none_of(keywords, [&](auto known) { return is_same_keyword(known, keyword); }))
    return false;
  for (std::size_t i = 0; i < value.size() && !is_hex; ++i) {
    if (special.find(value[i]) == none) continue;
    if (value[i] != '\\' || i + 1 == value.size()) return false;
    ++i;
    const bool needs_escape = special.find(value[i]) != none || value[i] == ' ' || value[i] == '\r';
    if (!needs_escape && value.substr(i, 2) != "00") return false;
  }
  return true;
}

}  // namespace

bool is_distinguished_name(std::string_view id) {
  for (;;) {
    const auto attribute = take_attribute(id);
    if (!attribute || !is_printed_attribute(*attribute)) return false;
    if (attribute->separator == '\0') return true;
  }
}

bool is_same_name(std::string_view first, std::string_view second) {
  for (;;) {
    const auto left = take_attribute(first), right = take_attribute(second);
    if (!left || !right || left->value != right->value || left->separator != right->separator ||
        !is_same_keyword(left->keyword, right->keyword))
      return false;
    if (left->separator == '\0') return true;
  }
}

std::string canonical_name(std::string_view id) {
  std::string name;
  while (const auto attribute = take_attribute(id)) {
    for (const char c : attribute->keyword)
      name += c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    name.append("=").append(attribute->value);
    if (attribute->separator != '\0') name += attribute->separator;
  }
  return name;
}

}  // namespace troupe::tree
