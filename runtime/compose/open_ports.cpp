#include "runtime/compose/open_ports.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <strings.h>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/tls_options.hpp>

namespace troupe::compose {
namespace {

/// Resolves no name, so every name but `localhost` counts as reachable.
bool is_loopback_host(const std::string& host) {
  in_addr v4{};
  if (inet_pton(AF_INET, host.c_str(), &v4) == 1) return ntohl(v4.s_addr) >> 24U == IN_LOOPBACKNET;
  in6_addr v6{};
  if (inet_pton(AF_INET6, host.c_str(), &v6) == 1) return IN6_IS_ADDR_LOOPBACK(&v6);
  return strcasecmp(host.c_str(), "localhost") == 0;
}

bool requires_login(const sdk::option_values& options) {
  return options.boolean("require_authentication");
}

bool admits_anonymous_clients(const planned_component& component, const plan& deployment) {
  const auto& type = component.type->name;
  const auto& options = component.options;
  if (type != "gateway.zookeeper" && type != "gateway.rpc" && type != "gateway.http") return false;
  if (sdk::tls_options::of(options).is_mutual()) return false;
  if (type == "gateway.zookeeper") return !requires_login(options);
  if (type == "gateway.rpc")
    return options.boolean("accept_connections") && !requires_login(options);
  if (options.list("admins").empty()) return true;
  const auto host = component.wires.find("recipes");
  if (!options.boolean("api") || host == component.wires.end()) return false;
  const auto& executor = *deployment.find(host->second);
  return executor.type->name != "gateway.rpc" || !requires_login(executor.options);
}

}  // namespace

std::vector<std::string> open_ports(const plan& deployment) {
  std::vector<std::string> ports;
  for (const auto& component : deployment.components) {
    if (!admits_anonymous_clients(component, deployment)) continue;
    const auto& address = component.options.address("listen");
    if (!is_loopback_host(address.host))
      ports.push_back(component.name + " (" + sdk::to_string(address) + ")");
  }
  return ports;
}

void warn_about_open_ports(const plan& deployment) {
  std::string list;
  for (const auto& port : open_ports(deployment))
    list += (list.empty() ? "" : ", ") + port;
  if (list.empty()) return;
  sdk::log::warning("no_authentication",
                    {{"ports", list},
                     {"reason", "other hosts can use these ports without authentication"},
                     {"do", "listen on 127.0.0.1, or require client certificates, or set "
                            "require_authentication (and admins on gateway.http)"}});
}

}  // namespace troupe::compose
