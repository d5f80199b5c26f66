#include "token_key.hpp"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <locale>
#include <sstream>
#include <stdexcept>

#include <troupe/base/text.hpp>
#include <troupe/sdk/file_option.hpp>

namespace locks {
namespace {

constexpr std::size_t min_key_characters = 32;
constexpr const char* key_hint =
    "write a key to this file, for example with `openssl rand -hex 32`, make it readable for the "
    "server, and use the same key on all members";

troupe::result<std::string> parse_key(std::istream& input, const std::string& file) {
  std::string key;
  input.imbue(std::locale::classic());
  input >> key;
  if (key.size() >= min_key_characters) return key;
  if (input.bad())
    return troupe::failure{troupe::formatted("cannot read {}: {}", file, std::strerror(errno))};
  if (key.empty()) return troupe::failure{file + " is empty"};
  return troupe::failure{
      troupe::formatted("{} has a key of {}{}, and at least {} are needed", file, key.size(),
                        key.size() == 1 ? " character" : " characters", min_key_characters)};
}

}  // namespace

std::string read_token_key(const std::string& file) {
  std::ifstream input{file};
  if (!input) input.setstate(std::ios::badbit);
  auto key = parse_key(input, file);
  if (!key)
    throw std::runtime_error(
        troupe::formatted("token_key_file: {}; {}", key.error().message, key_hint));
  return *std::move(key);
}

std::optional<troupe::sdk::option_problem>
check_token_key(const troupe::sdk::option_values& options) {
  auto key = troupe::sdk::examined_file(options, "token_key_file");
  if (key && key->ok()) {
    std::istringstream input{key->value()};
    key = parse_key(input, options.text("token_key_file"));
  }
  if (!key || key->ok()) return std::nullopt;
  return {{"token_key_file", "token_key_file: " + key->error().message, key_hint}};
}

}  // namespace locks
