#include "runtime/program/cli/shell/words.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::cli {
namespace {

constexpr std::string_view separators = " \t\n\r";

bool is_quote(char c) { return c == '\'' || c == '"'; }

/// Returns the position of the quote that opens `word` or the value of `--option=`, or npos.
std::size_t opening_quote(std::string_view word) {
  if (is_quote(word.front())) return 0;
  const auto equals = word.starts_with("--") ? word.find('=') : word.npos;
  const bool has_value = equals != word.npos && equals + 1 < word.size();
  return has_value && is_quote(word[equals + 1]) ? equals + 1 : word.npos;
}

/// Removes an escape sequence from the front of `rest`, and returns the character it stands for.
std::optional<char> take_escape(std::string_view& rest, char quote) {
  using escapes = std::array<std::string_view, 2>;
  for (const auto escape : quote == '"' ? escapes{"\\\"", "\\\\"} : escapes{"'\\''", "'\"'\"'"}) {
    if (!rest.starts_with(escape)) continue;
    rest.remove_prefix(escape.size());
    return escape.back();
  }
  return std::nullopt;
}

/// Removes a quoted text from the front of `rest`, and returns it without its quotes.
std::string take_quoted(std::string_view& rest) {
  const char quote = rest.front();
  rest.remove_prefix(1);
  std::string text;
  for (;;) {
    if (rest.empty())
      throw bad_line(formatted("the quote {} is not closed; add the closing quote", quote));
    if (const auto escaped = take_escape(rest, quote)) {
      text += *escaped;
      continue;
    }
    const char c = rest.front();
    rest.remove_prefix(1);
    if (c == quote) break;
    text += c;
  }
  if (!rest.empty() && separators.find(rest.front()) == separators.npos)
    throw bad_line(formatted("text follows the closing quote {}; add a space, or put the whole "
                             "word in the other kind of quotes",
                             quote));
  return text;
}

/// Refuses invisible characters that would silently become part of a command or a path.
void check_characters(std::string_view word, bool is_command) {
  if ((is_command || word.starts_with('/')) && word.find("\xC2\xA0") != word.npos)
    throw bad_line("the line has a no-break space (U+00A0); type an ordinary space, or quote the "
                   "word if the character belongs to it");
}

}  // namespace

std::vector<std::string> words_of(std::string_view line) {
  std::vector<std::string> words;
  for (;;) {
    line.remove_prefix(std::min(line.find_first_not_of(separators), line.size()));
    if (line.empty()) return words;
    const auto word = line.substr(0, line.find_first_of(separators));
    const auto quote = opening_quote(word);
    const auto unquoted = word.substr(0, quote);
    check_characters(unquoted, words.empty());
    words.emplace_back(unquoted);
    line.remove_prefix(unquoted.size());
    if (quote != word.npos) words.back() += take_quoted(line);
  }
}

std::optional<zxid> read_zxid(std::string_view text) {
  const bool hex = text.starts_with("0x");
  if (hex) text.remove_prefix(2);
  const auto value = parse_number<std::uint64_t>(text, hex ? 16 : 10);
  if (!value) return std::nullopt;
  return zxid{*value};
}

}  // namespace troupe::cli
