#include "endpoints.hpp"

#include <algorithm>
#include <optional>
#include <set>

#include <nlohmann/json.hpp>

#include <troupe/base/znode_path.hpp>

namespace dns {
namespace {

using nlohmann::json;

/// Returns null unless `object` is an object with this key.
const json& member(const json& object, const char* key) {
  static const json missing;
  const auto found = object.find(key);
  return found == object.end() ? missing : *found;
}

std::optional<endpoint> endpoint_of(const json& instance) {
  const auto& address = member(instance, "address");
  const auto& port = member(instance, member(instance, "port").is_null() ? "sslPort" : "port");
  const auto& weight = member(member(instance, "troupe"), "weight");
  if (!address.is_string() || !port.is_number_unsigned() || port > 65535 ||
      member(instance, "enabled") == false || weight == 0)
    return std::nullopt;
  return endpoint{address.get<std::string>(), port.get<std::uint16_t>(),
                  weight.is_number_unsigned() ? static_cast<std::uint32_t>(std::min<std::uint64_t>(
                                                    weight.get<std::uint64_t>(), 65535))
                                              : 1};
}

}  // namespace

std::vector<endpoint>
available_endpoints(const std::string& service,
                    const std::vector<troupe::role::tree::tree_change>& znodes) {
  std::set<std::string, std::less<>> unavailable;
  std::vector<endpoint> found;
  for (const auto& znode : znodes) {
    const auto data = json::parse(znode.data.view(), nullptr, false);
    if (znode.path == service) {  // A parent comes before its children.
      for (const auto& id : member(data, "unavailable"))
        if (id.is_string()) unavailable.insert(id.get<std::string>());
    } else if (troupe::parent_path(znode.path) == service &&
               !unavailable.contains(troupe::base_name(znode.path))) {
      if (auto instance = endpoint_of(data)) found.push_back(*std::move(instance));
    }
  }
  return found;
}

}  // namespace dns
