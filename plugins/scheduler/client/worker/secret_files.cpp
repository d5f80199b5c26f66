#include "client/worker/secret_files.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include <troupe/base/text.hpp>

#include "core/znodes/text.hpp"

namespace scheduler::worker {
namespace {

troupe::result<std::string> read_secret_file(const std::string& path) {
  using troupe::failure;
  // Opening a named pipe would block the worker.
  if (std::error_code error; !std::filesystem::is_regular_file(path, error))
    return failure{error ? error.message() : "it is not a regular file"};
  std::ifstream file{path, std::ios::binary};
  std::string value(max_secret_bytes + 1, '\0');
  if (file) file.read(value.data(), static_cast<std::streamsize>(value.size()));
  if (!file && !file.eof()) return failure{std::generic_category().message(errno)};
  value.resize(static_cast<std::size_t>(file.gcount()));
  if (value.size() > max_secret_bytes)
    return failure{troupe::formatted("it has more than {} bytes", max_secret_bytes)};
  if (value.find('\0') != std::string::npos) return failure{"it contains a zero byte"};
  if (value.ends_with('\n')) value.resize(value.size() - (value.ends_with("\r\n") ? 2 : 1));
  return value;
}

}  // namespace

bool is_env_name(std::string_view name) {
  constexpr std::size_t max_name_bytes = 128;
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto is_allowed = [&](char c) {
    return is_digit(c) || c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  };
  return !name.empty() && name.size() <= max_name_bytes && !is_digit(name.front()) &&
         std::ranges::all_of(name, is_allowed);
}

troupe::result<variables> read_secrets(const std::string& directory,
                                       const std::vector<std::string>& names) {
  using troupe::failure;
  variables secrets;
  for (const auto& name : names) {
    if (!is_env_name(name))
      return failure{troupe::formatted(
          "\"{}\" is not a valid name of a secret; use letters, digits and underscores",
          name.substr(0, 80))};
    if (directory.empty())
      return failure{troupe::formatted(
          "the task needs the secret {}, and the worker has no secrets directory; give it one",
          name)};
    const auto path = (std::filesystem::path{directory} / name).string();
    auto value = read_secret_file(path);
    if (!value)
      return failure{troupe::formatted("the worker cannot read the secret {} from {}: {}; put its "
                                       "value in a file that the worker may read",
                                       name, path, value.error().message)};
    secrets[name] = std::move(*value);
  }
  return secrets;
}

std::vector<std::string> worker_features(const std::string& directory) {
  std::vector<std::string> features{std::string{env_feature}};
  if (directory.empty()) return features;
  features.emplace_back(secrets_feature);
  features.emplace_back(masking_feature);
  return features;
}

}  // namespace scheduler::worker
