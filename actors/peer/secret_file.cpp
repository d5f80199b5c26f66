#include "actors/peer/secret_file.hpp"

#include <troupe/base/text.hpp>
#include <troupe/sdk/file_option.hpp>

namespace troupe::peer {

result<std::string> parse_secret(std::string contents) {
  if (contents.size() > max_secret_file_bytes)
    return failure{formatted("it is longer than {} bytes", max_secret_file_bytes)};
  contents.erase(contents.find_last_not_of("\r\n") + 1);
  if (contents.empty()) return failure{"it is empty"};
  return contents;
}

std::optional<sdk::option_problem> check_secret_file(const sdk::option_values& values,
                                                     const std::string& option) {
  const auto contents = sdk::examined_file(values, option);
  if (!contents) return std::nullopt;
  const auto secret = contents->ok() ? parse_secret(contents->value()) : *contents;
  if (secret) return std::nullopt;
  return {{option, formatted("{}: {}", option, secret.error().message),
           "put the members' secret into this file and make it readable; a relative path starts at "
           "node.data_dir"}};
}

std::string reloaded_secret(const sdk::option_values& values, const std::string& option,
                            const std::string& current) {
  if (!values.has(option)) return {};
  const auto contents = sdk::examined_file(values, option);
  if (!contents || !contents->ok()) return current;
  const auto secret = parse_secret(contents->value());
  return secret ? *secret : current;
}

}  // namespace troupe::peer
