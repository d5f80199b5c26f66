#include "message_names.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include <troupe/base/text.hpp>

namespace queues {
namespace {

constexpr std::size_t time_digits = 11;
constexpr std::uint64_t time_mask = (std::uint64_t{1} << (4 * time_digits)) - 1;

}  // namespace

std::optional<std::int64_t> pending_curator_delay(std::string_view name, std::int64_t now_ms) {
  if (!name.starts_with(curator_delay_prefix)) return std::nullopt;
  name.remove_prefix(curator_delay_prefix.size());
  if (name.size() <= time_digits || name[time_digits] != '|') return std::nullopt;
  const auto digits = name.substr(0, time_digits);
  const auto number = troupe::parse_number<std::uint64_t>(digits, 16);
  if (!number || std::ranges::any_of(digits, troupe::ascii::is_lower)) return std::nullopt;
  const auto due_ms = static_cast<std::int64_t>(*number);
  if (due_ms <= now_ms || due_ms - now_ms > max_curator_delay_ms) return std::nullopt;
  return due_ms;
}

std::string behind_curator_delays(std::int64_t now_ms) {
  std::string text{curator_delay_prefix};
  for (const char digit :
       troupe::hex_number(static_cast<std::uint64_t>(now_ms) & time_mask, time_digits))
    text += troupe::ascii::to_upper(digit);
  return text + '}';  // It follows '|' in ASCII.
}

std::string_view priority_prefix(std::string_view name) {
  constexpr std::size_t length = std::string_view{"entry-100-"}.size();
  const bool has_priority =
      name.size() > length && name.starts_with("entry-") && name[length - 1] == '-';
  return has_priority ? name.substr(0, length) : std::string_view{};
}

std::string behind_priority(std::string_view name) {
  const auto prefix = priority_prefix(name);
  if (prefix.empty()) return std::string{name};
  return std::string{prefix.substr(0, prefix.size() - 1)} + '.';  // It follows '-' in ASCII.
}

void append_number(std::string& text, std::uint64_t number, std::size_t min_digits) {
  std::array<char, 20> digits{};
  const auto* const end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
  const auto count = static_cast<std::size_t>(end - digits.data());
  if (count < min_digits) text.append(min_digits - count, '0');
  text.append(digits.data(), count);
}

std::optional<std::uint64_t> zxid_in_id(std::string_view id) {
  for (auto dash = id.find('-'); dash != id.npos; dash = id.find('-', dash + 1)) {
    auto rest = id.substr(dash + 1);
    const auto size = rest.size();
    const auto zxid = troupe::take_number<std::uint64_t>(rest);
    if (size - rest.size() == zxid_digits) return zxid;
  }
  return std::nullopt;
}

}  // namespace queues
