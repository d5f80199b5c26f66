#include "runtime/cli/shell/words.hpp"

#include <charconv>
#include <utility>

namespace troupe::cli {

std::vector<std::string> words_of(std::string_view line) {
  std::vector<std::string> words;
  std::string word;
  bool in_word = false;
  char quote = 0;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (c == '\\' && quote != '\'') {
      if (++i == line.size()) throw bad_line("nothing follows the backslash at the end");
      word += line[i];
      in_word = true;
    } else if (quote != 0) {
      if (c == quote)
        quote = 0;
      else
        word += c;
    } else if (c == '\'' || c == '"') {
      quote = c;
      in_word = true;
    } else if (c == ' ' || c == '\t' || c == '\n' || c == '\r') {
      if (in_word) words.push_back(std::exchange(word, {}));
      in_word = false;
    } else {
      word += c;
      in_word = true;
    }
  }
  if (quote != 0) throw bad_line(std::string{"the quote "} + quote + " is not closed");
  if (in_word) words.push_back(std::move(word));
  return words;
}

std::optional<zxid> read_zxid(std::string_view text) {
  const bool hex = text.starts_with("0x");
  if (hex) text.remove_prefix(2);
  zxid made;
  const auto* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, made.value, hex ? 16 : 10);
  if (error != std::errc{} || end != last) return std::nullopt;
  return made;
}

}  // namespace troupe::cli
