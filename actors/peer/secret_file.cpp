#include "actors/peer/secret_file.hpp"

#include <troupe/sdk/file_option.hpp>

namespace troupe::peer {

result<std::string> parse_secret(std::string contents) {
  if (contents.size() > max_secret_file_bytes)
    return failure{"it is longer than " + std::to_string(max_secret_file_bytes) + " bytes"};
  contents.erase(contents.find_last_not_of("\r\n") + 1);
  if (contents.empty()) return failure{"it is empty"};
  return contents;
}

std::optional<sdk::option_problem> check_secret_file(const sdk::option_values& values) {
  const auto contents = sdk::examined_file(values, "secret_file");
  if (!contents) return std::nullopt;
  const auto secret = contents->ok() ? parse_secret(contents->value()) : *contents;
  if (secret) return std::nullopt;
  return {{"secret_file", "secret_file: " + secret.error().message,
           "put the members' secret into this file and make it readable; a relative path starts at "
           "node.data_dir"}};
}

}  // namespace troupe::peer
