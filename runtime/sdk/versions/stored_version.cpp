#include "runtime/sdk/versions/stored_version.hpp"

#include <troupe/base/text.hpp>

namespace troupe::sdk::versions {

std::string encode_version(const stored_version& version) {
  return std::to_string(version.number) + (version.position ? "\n" + *version.position : "");
}

stored_version decode_version(std::string_view data) {
  stored_version version;
  version.number = take_number<std::uint32_t>(data).value_or(1);
  if (version.number <= 1) return {};
  if (const auto line_end = data.find('\n'); line_end != std::string_view::npos)
    version.position = std::string{data.substr(line_end + 1)};
  return version;
}

stored_version read_version(tree_view& tree, std::string_view path) {
  const auto found = tree.node(path);
  return found ? decode_version(found->data.view()) : stored_version{};
}

}  // namespace troupe::sdk::versions
