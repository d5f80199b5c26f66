#include <troupe/client/token.hpp>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <system_error>

#include <troupe/base/text.hpp>

namespace troupe::client {
namespace {

constexpr std::size_t max_token_text_bytes = 4096;

failure unreadable_token_file() {
  return {formatted("the token file cannot be read ({}); check its path and permissions",
                    std::generic_category().message(errno))};
}

}  // namespace

settings with_token_from_environment(settings options) {
  const char* const token = std::getenv(token_variable);
  const char* const file = std::getenv(token_file_variable);
  if (token != nullptr && *token != '\0') {
    // The server rejects a malformed token, which ends the session with a reason.
    const auto trimmed = trimmed_token(token);
    options.credentials.push_back({"token", trimmed ? *trimmed : token});
  } else if (file != nullptr && *file != '\0') {
    options.token_file = file;
  }
  return options;
}

result<std::string> trimmed_token(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  const auto first = text.find_first_not_of(blanks);
  if (first == text.npos) return failure{"the token is empty; `troupe token create` prints one"};
  const auto token = text.substr(first, text.find_last_not_of(blanks) + 1 - first);
  const auto is_printable = [](char letter) { return letter > ' ' && letter <= '~'; };
  if (text.size() > max_token_text_bytes || !std::ranges::all_of(token, is_printable))
    return failure{"a token is one word; copy it exactly as `troupe token create` prints it"};
  return std::string{token};
}

result<std::string> read_token_file(const std::string& path) {
  const auto close = [](std::FILE* open) { std::fclose(open); };
  const std::unique_ptr<std::FILE, decltype(close)> file{std::fopen(path.c_str(), "re"), close};
  if (!file) return unreadable_token_file();
  // `read_text_file` would put the path into its errors.
  std::string bytes(2 * max_token_text_bytes, '\0');
  bytes.resize(std::fread(bytes.data(), 1, bytes.size(), file.get()));
  if (std::ferror(file.get()) != 0) return unreadable_token_file();
  const auto text = decode_text(bytes);
  if (!text) return failure{formatted("the token file is invalid ({})", encoding_error::message)};
  auto token = trimmed_token(*text);
  if (!token) return failure{formatted("the token file is invalid ({})", token.error().message)};
  return token;
}

}  // namespace troupe::client
