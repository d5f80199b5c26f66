/// Recognises keys, so that an error does not copy one to a terminal or a log.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace troupe::config {

/// The characters of hexadecimal and base64 text, without the padding.
inline constexpr std::string_view key_text_alphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// Whether `word` looks like random bytes in hexadecimal or base64.
inline bool looks_like_key(std::string_view word) {
  constexpr std::size_t min_characters = 32;
  while (word.ends_with('='))
    word.remove_suffix(1);
  if (word.size() < min_characters ||
      word.find_first_not_of(key_text_alphabet) != std::string_view::npos)
    return false;
  const auto count_between = [word](char low, char high) {
    return static_cast<std::size_t>(
        std::count_if(word.begin(), word.end(), [=](char c) { return c >= low && c <= high; }));
  };
  const auto decimal = count_between('0', '9');
  if (decimal + count_between('a', 'f') + count_between('A', 'F') == word.size())
    return decimal > 0 && decimal < word.size();
  // Two fifths of base64 are capitals, whereas a path has few.
  return std::min(count_between('A', 'Z'), count_between('a', 'z')) >= word.size() / 6;
}

/// Replaces each character of a key by an asterisk, so that the columns stay as they are.
inline std::string mask_keys(std::string_view text) {
  std::string masked{text};
  for (std::size_t start = 0; start < text.size();) {
    const auto stop = std::min(text.find_first_not_of(key_text_alphabet, start), text.size());
    if (looks_like_key(text.substr(start, stop - start)))
      std::fill(masked.data() + start, masked.data() + stop, '*');
    start = stop + 1;
  }
  return masked;
}

}  // namespace troupe::config
