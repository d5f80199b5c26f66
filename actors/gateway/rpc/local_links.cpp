#include "actors/gateway/rpc/local_links.hpp"

#include <troupe/sdk/log.hpp>

namespace troupe::rpc {

local_rights local_links::add(std::uint64_t link, const sdk::accepted_connection& incoming,
                              monotonic_time now) {
  if (!gateways::is_loopback_address(incoming.peer.address)) return local_rights::ordinary;
  entry added{{incoming.stream->getFd().orDefault(-1), incoming.peer}, incoming.peer.address};
  if (!added.peer.is_known() && failures_.take(now)) {
    sdk::log::warning("socket_owner_unknown",
                      {{"reason", added.peer.describe()},
                       {"do", "allow netlink sockets for the server, or log in as an "
                              "administrator; until then no client has loopback privileges"}});
  }
  const auto rights = added.rights = current_rights(added);
  links_.emplace(link, std::move(added));
  return rights;
}

std::vector<std::uint64_t> local_links::take_outdated() {
  std::vector<std::uint64_t> outdated;
  for (const auto& [number, link] : links_)
    if (current_rights(link) != link.rights) outdated.push_back(number);
  for (const auto number : outdated)
    links_.erase(number);
  return outdated;
}

local_rights local_links::current_rights(const entry& link) const {
  if (link.peer.is_admin(listed_.get())) return local_rights::admin;
  return desk_.policy().is_admin_address(link.address, limits_.logins)
             ? local_rights::without_address
             : local_rights::ordinary;
}

}  // namespace troupe::rpc
