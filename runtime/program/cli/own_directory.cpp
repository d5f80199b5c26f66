#include "runtime/program/cli/own_directory.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <string_view>
#include <vector>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/shell_quote.hpp"
#include "runtime/server/offline/directory_owner.hpp"

namespace troupe::cli {
namespace {

bool may_introduce_secret(std::string word) {
  constexpr std::array<std::string_view, 7> signs{"secret", "pass",   "token", "auth",
                                                  "--user", "digest", "://"};
  std::ranges::transform(word, word.begin(), [](char letter) { return ascii::to_lower(letter); });
  return (word.starts_with('-') || word.contains('=')) &&
         std::ranges::any_of(signs, [&](std::string_view sign) { return word.contains(sign); });
}

/// The error can reach a log, so the line ends with `...` in front of a possible secret.
std::string repeatable_command_line() {
  std::ifstream words{"/proc/self/cmdline"};
  std::vector<std::string> line;
  for (std::string word; std::getline(words, word, '\0');) {
    if (may_introduce_secret(word)) return joined(line, " ") + " ...";
    line.push_back(shell_quote(word));
  }
  return line.empty() ? "troupe ..." : joined(line, " ");
}

}  // namespace

std::optional<failure> check_own_directory(const std::string& directory,
                                           const std::string& import_source) {
  return offline::check_directory_owner(directory, repeatable_command_line(), import_source);
}

}  // namespace troupe::cli
