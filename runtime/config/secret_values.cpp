#include "runtime/config/secret_values.hpp"

#include <algorithm>
#include <cctype>

#include <troupe/sdk/component_type.hpp>

namespace troupe::config {
namespace {

constexpr std::string_view key_characters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_-";

/// Accepts `secret` and `super_digest`, their misspellings, and guesses such as `shared_secret`.
bool names_secret(std::string key) {
  std::ranges::transform(key, key.begin(), [](unsigned char c) { return std::tolower(c); });
  if (key.ends_with("file")) return false;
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
                         std::string_view{"\n{,"}.find(text[before]) != std::string_view::npos);
}

/// Returns the value at the start of `text`. It ends at a comment, at the next key of a flow
/// mapping, or with its line. Quotes are ignored, because the mistake may be among them.
std::string_view value_at(std::string_view text) {
  text = text.substr(0, std::min(text.find('\n'), text.find(" #")));
  for (auto comma = text.find(", "); comma != std::string_view::npos;
       comma = text.find(", ", comma + 1)) {
    const auto stop = text.find_first_not_of(key_characters, comma + 2);
    if (stop != std::string_view::npos && stop > comma + 2 && text.substr(stop).starts_with(": "))
      return text.substr(0, comma);
  }
  return text;
}

/// Replaces each `${NAME}` by a line end. An error may name a variable, but not its default.
std::string without_variables(std::string_view value) {
  std::string rest{value};
  for (auto at = rest.find("${"); at != std::string::npos; at = rest.find("${", at + 1)) {
    const auto end = rest.find_first_of(":} ", at);
    if (end == std::string::npos) break;
    if (rest[end] == '}') rest.replace(at, end + 1 - at, "\n");
  }
  return rest;
}

}  // namespace

std::vector<std::string> find_secret_values(std::string_view previous_line, std::string_view line) {
  const auto text = std::string{previous_line} + '\n' + std::string{line};
  std::vector<std::string> values;
  for (auto start = text.find_first_of(key_characters); start != std::string::npos;) {
    auto stop = std::min(text.find_first_not_of(key_characters, start), text.size());
    if (names_secret(text.substr(start, stop - start)) && is_key(text, start, stop)) {
      stop = text.find_first_not_of(" \t\n:=", text.find_first_not_of("\"'", stop));
      if (stop == std::string::npos) break;
      const auto value = value_at(std::string_view{text}.substr(stop));
      auto literal = without_variables(value);
      const bool only_variables =
          literal != value && literal.find_first_not_of(" \t\n\"',}") == std::string::npos;
      if (stop > previous_line.size() && !only_variables) values.push_back(std::move(literal));
      stop += value.size();
    }
    start = text.find_first_of(key_characters, stop);
  }
  return values;
}

std::string omit_secrets(std::string message, const std::vector<std::string>& secrets) {
  constexpr std::size_t min_match = 8;  // A shorter part of a secret could be any word.
  for (const auto& secret : secrets) {
    for (std::size_t at = 0; at < message.size(); ++at) {
      std::size_t size = 0;
      while (at + size < message.size() &&
             secret.find(std::string_view{message}.substr(at, size + 1)) != std::string::npos)
        ++size;
      if (size >= min_match) message.replace(at, size, "...");
    }
  }
  return message;
}

}  // namespace troupe::config
