/// The services and their available instances, from the znodes of the discovery recipe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/roles/tree.hpp>

namespace dns {

using znode_list = std::vector<troupe::role::tree::tree_change>;

struct endpoint {
  std::string address;  ///< An IP address or a host name.
  std::uint16_t port = 0;
  std::uint32_t weight = 1;
};

/// The instances of one service. It parses only the znodes that have changed since the last call.
class service_instances {
public:
  /// `znodes` is the subtree at `service`. The order of the result depends only on the addresses
  /// and ports, so every member cuts a long list at the same instances.
  [[nodiscard]] std::vector<endpoint> available(const std::string& service,
                                                const znode_list& znodes);

private:
  struct parsed_instance {
    std::uint64_t modified = 0;           ///< The znode's mzxid.
    std::optional<endpoint> target = {};  ///< Empty if the instance may get no traffic.
    std::uint64_t rank = 0;
  };

  static parsed_instance parse(const troupe::role::tree::tree_change& znode);

  std::map<std::string, parsed_instance> by_path_;
};

inline constexpr std::size_t ipv4_bytes = 4, ipv6_bytes = 16;
/// Returns the 4 or 16 bytes of an IP address, or none for a host name.
[[nodiscard]] std::string ip_bytes(const std::string& address);

[[nodiscard]] std::string lower_case(std::string text);

/// The names below `service.DOMAIN`. Its functions take names in lower case.
class service_names {
public:
  service_names() = default;
  /// `znodes` has the children of `mount`.
  service_names(const std::string& mount, const znode_list& znodes);

  /// Returns the name of the service's znode, or `name` for an unknown service. Of names that
  /// differ only in case, the last one in byte order wins.
  [[nodiscard]] std::string znode_of(const std::string& name) const;
  /// Whether a service's name lies below `name`, as `api.prod` lies below `prod`.
  [[nodiscard]] bool has_descendants(const std::string& name) const;

private:
  std::map<std::string, std::string> znodes_;  ///< By the name in lower case.
  std::set<std::string> ancestors_;
};

}  // namespace dns
