#include "endpoints.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/discovery/znodes.hpp>

namespace dns {
namespace {

/// The longest name of DNS.
constexpr std::size_t max_name_bytes = 253;

/// FNV-1a. A hash spreads the first instances of a list over hosts and subnets.
std::uint64_t rank_of(const endpoint& instance) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : std::to_string(instance.port) + instance.address + "#rank")
    hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  return hash;
}

}  // namespace

service_instances::parsed_instance
service_instances::parse(const troupe::role::tree::tree_change& znode) {
  const auto parsed = troupe::discovery::parse_instance(znode.data.view());
  if (!parsed.may_get_traffic()) return {znode.zxid.value};
  // The scope of an IPv6 address means nothing on another host.
  const endpoint target{parsed.address.substr(0, parsed.address.find('%')), parsed.port,
                        parsed.weight};
  return {znode.zxid.value, target, rank_of(target)};
}

std::vector<endpoint> service_instances::available(const std::string& service,
                                                   const znode_list& znodes) {
  std::set<std::string> unavailable;
  std::vector<const parsed_instance*> ranked;
  auto earlier = std::exchange(by_path_, {});
  for (const auto& znode : znodes) {
    if (znode.path == service) {  // A parent comes before its children.
      unavailable = troupe::discovery::decode_unavailable(znode.data.view());
      continue;
    }
    if (troupe::parent_path(znode.path) != service ||
        znode.what == troupe::role::tree::tree_change::kind::skipped)
      continue;
    const auto known = earlier.find(znode.path);
    auto& instance = by_path_[znode.path];
    if (known != earlier.end() && known->second.modified == znode.zxid.value)
      instance = known->second;
    else
      instance = parse(znode);
    if (instance.target && !unavailable.contains(std::string{troupe::base_name(znode.path)}))
      ranked.push_back(&instance);
  }
  std::ranges::stable_sort(ranked, {}, &parsed_instance::rank);
  std::vector<endpoint> found;
  found.reserve(ranked.size());
  for (const auto* const instance : ranked)
    found.push_back(instance->target.value());
  return found;
}

std::string ip_bytes(const std::string& address) {
  std::array<char, ipv6_bytes> bytes{};
  if (::inet_pton(AF_INET, address.c_str(), bytes.data()) == 1) return {bytes.data(), ipv4_bytes};
  if (::inet_pton(AF_INET6, address.c_str(), bytes.data()) == 1) return {bytes.data(), ipv6_bytes};
  return {};
}

std::string lower_case(std::string text) {
  for (auto& character : text)
    character = troupe::ascii::to_lower(character);
  return text;
}

service_names::service_names(const std::string& mount, const znode_list& znodes) {
  for (const auto& znode : znodes) {
    if (znode.path == mount || znode.what == troupe::role::tree::tree_change::kind::skipped)
      continue;
    const std::string spelled{troupe::base_name(znode.path)};
    if (spelled.starts_with('.') || spelled.size() > max_name_bytes) continue;
    const auto name = lower_case(spelled);
    auto& known = znodes_[name];
    known = std::max(known, spelled);
    for (auto dot = name.find('.'); dot != std::string::npos; dot = name.find('.', dot + 1)) {
      ancestors_.insert(name.substr(dot + 1));
      ancestors_.insert(name.substr(dot + 1) + "._tcp");
    }
  }
}

std::string service_names::znode_of(const std::string& name) const {
  const auto found = znodes_.find(name);
  return found == znodes_.end() ? name : found->second;
}

bool service_names::has_descendants(const std::string& name) const {
  return ancestors_.contains(name);
}

}  // namespace dns
