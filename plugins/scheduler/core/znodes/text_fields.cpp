#include "core/znodes/text_fields.hpp"

#include <algorithm>
#include <array>

#include <troupe/base/text.hpp>

namespace scheduler {

namespace {

char folded(char c) noexcept {
  return c == '_' ? '-' : c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

/// False for the beginning of JSON or of a YAML list, for UTF-16, and for invisible characters.
bool is_plain_key(std::string_view key) noexcept {
  return !key.empty() && !std::string_view{"{[\"'-"}.contains(key.front()) &&
         std::all_of(key.begin(), key.end(), [](char c) { return c >= ' ' && c <= '~'; });
}

}  // namespace

troupe::result<text_fields> text_fields::parse(std::string_view text) {
  text_fields result;
  constexpr std::size_t assignment_fields = 16;
  result.fields_.reserve(assignment_fields);
  text = troupe::without_byte_order_mark(text);
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    const auto line = troupe::trim_blanks(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty()) break;
    const auto colon = line.find(':');
    if (result.fields_.size() >= 100)
      return troupe::failure{"the text has more than 100 lines of fields; write at most 100"};
    if (colon == line.npos || colon == 0) {
      return troupe::failure{troupe::formatted(
          "\"{}\" is not a field; write lines of the form key: value", line.substr(0, 80))};
    }
    const auto key = troupe::trim_blanks(line.substr(0, colon));
    if (!is_plain_key(key)) {
      return troupe::failure{
          troupe::formatted("the key of field {} is not a plain ASCII word; write lines of the "
                            "form key: value in UTF-8, without quotes or brackets",
                            result.fields_.size() + 1)};
    }
    result.fields_.emplace_back(key, troupe::trim_blanks(line.substr(colon + 1)));
  }
  result.body_ = text;
  return result;
}

std::string_view text_fields::text(std::string_view key) const noexcept {
  for (const auto& [name, value] : fields_)
    if (name.size() == key.size() && same_key(name, key)) return value;
  return {};
}

bool text_fields::boolean(std::string_view key, bool& to) const noexcept {
  const auto value = text(key);
  const auto is_value = [&](std::string_view word) { return same_key(word, value); };
  constexpr std::array<std::string_view, 4> yes = {"true", "yes", "on", "1"};
  constexpr std::array<std::string_view, 4> no = {"false", "no", "off", "0"};
  if (std::none_of(yes.begin(), yes.end(), is_value) &&
      std::none_of(no.begin(), no.end(), is_value))
    return value.empty();
  to = std::any_of(yes.begin(), yes.end(), is_value);
  return true;
}

bool same_key(std::string_view a, std::string_view b) noexcept {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return x == y || folded(x) == folded(y); });
}

std::vector<std::string_view> split_list(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const auto comma = std::min(text.find(','), text.size());
    words.push_back(troupe::trim_blanks(text.substr(0, comma)));
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return words;
}

}  // namespace scheduler
