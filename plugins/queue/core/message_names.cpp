#include "message_names.hpp"

#include <array>
#include <charconv>

namespace queues {
namespace {

constexpr std::string_view hex_digits = "0123456789ABCDEF";
constexpr std::size_t time_digits = 11;

}  // namespace

std::optional<std::int64_t> pending_curator_delay(std::string_view name, std::int64_t now_ms) {
  if (!name.starts_with(curator_delay_prefix)) return std::nullopt;
  name.remove_prefix(curator_delay_prefix.size());
  if (name.find_first_not_of(hex_digits) != time_digits || name[time_digits] != '|')
    return std::nullopt;
  std::int64_t due_ms = 0;
  std::from_chars(name.data(), name.data() + time_digits, due_ms, 16);
  if (due_ms <= now_ms || due_ms - now_ms > max_curator_delay_ms) return std::nullopt;
  return due_ms;
}

std::string behind_curator_delays(std::int64_t now_ms) {
  std::string text{curator_delay_prefix};
  for (auto digit = time_digits; digit-- > 0;)
    text += hex_digits[(static_cast<std::uint64_t>(now_ms) >> (4 * digit)) & 0xFU];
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
    const auto rest = id.substr(dash + 1);
    std::uint64_t zxid = 0;
    const auto digits = std::from_chars(rest.begin(), rest.end(), zxid).ptr - rest.begin();
    if (static_cast<std::size_t>(digits) == zxid_digits) return zxid;
  }
  return std::nullopt;
}

}  // namespace queues
