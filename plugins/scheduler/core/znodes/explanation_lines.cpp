#include "core/znodes/explanation_lines.hpp"

#include <algorithm>

namespace scheduler {
namespace {

using token = explanation_line::token;

/// Removes the text up to and including `separator` from `rest`, and returns it without that.
std::string_view cut_at(char separator, std::string_view& rest) {
  const auto part = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(part.size() + 1, rest.size()));
  return part;
}

/// A quoted value contains no quotes: the scheduler replaces them.
token take_token(std::string_view& rest) {
  const auto equals = rest.find_first_of("= ");
  if (equals == 0 || equals == rest.npos || rest[equals] != '=')
    return {{}, std::string{cut_at(' ', rest)}};
  token field{std::string{cut_at('=', rest)}, {}, rest.starts_with('"')};
  if (field.quoted) rest.remove_prefix(1);
  field.value = cut_at(field.quoted ? '"' : ' ', rest);
  return field;
}

}  // namespace

std::string explanation_line::word(std::size_t index) const {
  for (const auto& each : tokens)
    if (each.key.empty() && index-- == 0) return each.value;
  return {};
}

token* explanation_line::field(std::string_view key) {
  const auto found =
      std::find_if(tokens.begin(), tokens.end(), [&](const auto& each) { return each.key == key; });
  return found == tokens.end() ? nullptr : &*found;
}

explanation parse_explanation(std::string_view text) {
  explanation lines;
  while (!text.empty()) {
    auto& line = lines.emplace_back();
    for (auto rest = cut_at('\n', text); !rest.empty();) {
      if (rest.starts_with(' '))
        rest.remove_prefix(1);
      else
        line.tokens.push_back(take_token(rest));
    }
  }
  return lines;
}

}  // namespace scheduler
