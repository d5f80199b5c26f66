#include "core/cron/cron_field.hpp"

#include <algorithm>
#include <string>

#include <troupe/base/text.hpp>

namespace scheduler {

namespace {

char upper(char c) noexcept { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; }

troupe::failure bad(std::string_view text, const cron_field& field, const std::string& why) {
  auto message = troupe::formatted("\"{}\" in the field {} {}", text, field.name, why);
  return {troupe::formatted("{}; it takes {} to {}{} ranges, lists and steps", message, field.low,
                            field.high, field.words.empty() ? "," : ", names,")};
}

bool parse_value(std::string_view text, const cron_field& field, unsigned& to) noexcept {
  for (std::size_t i = 0; i < field.words.size(); ++i) {
    const auto name = field.words[i];
    if (!equal_ignoring_case(text, name) && !equal_ignoring_case(text, name.substr(0, 3))) continue;
    to = field.low + static_cast<unsigned>(i);
    return true;
  }
  const auto number = troupe::parse_number<unsigned>(text);
  if (!number || *number < field.low || *number > field.high) return false;
  to = *number;
  return true;
}

/// One element of the list.
troupe::result<std::uint64_t> parse_element(std::string_view text, const cron_field& field) {
  const auto slash = text.find('/');
  const auto range = text.substr(0, slash);
  const unsigned step =
      slash == text.npos ? 1 : troupe::parse_number<unsigned>(text.substr(slash + 1)).value_or(0);
  if (step == 0) {
    return bad(text, field, "has a step that is not a positive number");
  }
  unsigned first = field.low, last = field.high;
  if (range != "*" && range != "?") {
    const auto dash = range.find('-');
    if (!parse_value(range.substr(0, dash), field, first)) {
      return bad(text, field, "is not understood");
    }
    if (dash != range.npos) {
      if (!parse_value(range.substr(dash + 1), field, last)) {
        return bad(text, field, "is not understood");
      }
    } else if (slash == text.npos) {
      last = first;
    }
  }
  const auto period = field.high - field.low + (field.high_is_low ? 0 : 1);
  if (last < first) last += period;
  std::uint64_t bits = 0;
  for (unsigned value = first; value <= last; value += std::min(step, 128U))
    bits |= std::uint64_t{1} << (value > field.high ? value - period : value);
  return bits;
}

}  // namespace

troupe::result<std::uint64_t> parse_cron_field(std::string_view text, const cron_field& field) {
  std::uint64_t bits = 0;
  for (const auto element : cron_elements(text)) {
    const auto one = parse_element(element, field);
    if (!one) return one.error();
    bits |= *one;
  }
  return bits;
}

std::optional<unsigned> parse_cron_value(std::string_view text, const cron_field& field) noexcept {
  unsigned value = 0;
  return parse_value(text, field, value) ? std::optional{value} : std::nullopt;
}

std::vector<std::string_view> cron_words(std::string_view text) {
  auto words = troupe::split(text, " \t\r\n");
  std::erase(words, std::string_view{});
  return words;
}

std::vector<std::string_view> cron_elements(std::string_view text) {
  return troupe::split(text, ",");
}

bool equal_ignoring_case(std::string_view a, std::string_view b) noexcept {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return upper(x) == upper(y); });
}

}  // namespace scheduler
