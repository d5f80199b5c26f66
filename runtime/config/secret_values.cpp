#include "runtime/config/secret_values.hpp"

#include <algorithm>
#include <cctype>

#include <troupe/sdk/component_type.hpp>

namespace troupe::config {
namespace {

constexpr std::string_view key_characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_";

/// Accepts `secret` and `super_digest`, their misspellings, and guesses such as `shared_secret`.
bool names_secret(std::string key) {
  std::ranges::transform(key, key.begin(), [](unsigned char c) { return std::tolower(c); });
  if (key.ends_with("_file")) return false;
  return key.ends_with("secret") || key.ends_with("password") ||
         !sdk::nearest(key, {"secret", "super_digest"}).empty();
}

/// Whether the word from `start` to `stop` stands where a key does. Its colon may be missing.
bool is_key(std::string_view text, std::size_t start, std::size_t stop) {
  const auto next = text.find_first_not_of(" \t\"'", stop);
  if (next == std::string_view::npos) return false;
  if (text[next] == ':' || text[next] == '=') return true;
  const auto before = text.substr(0, start).find_last_not_of(" \t");
  return next > stop && (before == std::string_view::npos ||
                         std::string_view{"\n{,."}.find(text[before]) != std::string_view::npos);
}

/// `${NAME}` is the recommended way to give a secret, and reveals nothing.
bool is_variable(std::string_view value) {
  const auto end = value.find('}');
  return value.starts_with("${") && end != std::string_view::npos &&
         value.substr(0, end).find(':') == std::string_view::npos;
}

}  // namespace

std::vector<std::string> find_secret_values(std::string_view previous_line, std::string_view line) {
  const auto text = std::string{previous_line} + '\n' + std::string{line};
  std::vector<std::string> values;
  for (auto start = text.find_first_of(key_characters); start != std::string::npos;) {
    auto stop = std::min(text.find_first_not_of(key_characters, start), text.size());
    if (names_secret(text.substr(start, stop - start)) && is_key(text, start, stop)) {
      const auto value = text.find_first_not_of(" \t\n:=\"'[{", stop);
      if (value == std::string::npos) break;
      stop = std::min(text.find_first_of(" \t\n,\"']}", value), text.size());
      if (value > previous_line.size() && stop > value &&
          !is_variable(std::string_view{text}.substr(value, stop - value + 1)))
        values.push_back(text.substr(value, stop - value));
    }
    start = text.find_first_of(key_characters, stop);
  }
  return values;
}

std::string omit_quoted_secrets(std::string message, const std::vector<std::string>& secrets) {
  // A long quotation is cut, so only the start is compared. A shorter value could be any word.
  constexpr std::size_t compared_size = 8;
  for (const auto& secret : secrets) {
    if (secret.size() < compared_size) continue;
    const auto start = secret.substr(0, compared_size);
    for (auto at = message.find(start); at != std::string::npos; at = message.find(start, at + 1)) {
      const auto open = message.rfind('"', at);
      const auto close = message.find('"', at);
      if (open == std::string::npos || close == std::string::npos) continue;
      message.replace(open + 1, close - open - 1, "...");
      at = open;
    }
  }
  return message;
}

}  // namespace troupe::config
