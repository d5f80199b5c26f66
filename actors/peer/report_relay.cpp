#include "actors/peer/report_relay.hpp"

namespace troupe::peer {

void report_relay::start(role::members::carrier carrier) {
  carrier_ = std::move(carrier);
  publish();
}

void report_relay::close() {
  supervisor_.reset();
  carrier_.reset();
}

void report_relay::set_members(server_id self, const std::set<server_id>& members) {
  std::erase_if(links_, [&](const auto& entry) { return !members.contains(entry.first); });
  for (const auto member : members) {
    if (member != self) links_.try_emplace(member, role::members::link{member});
  }
  publish();
}

void report_relay::link_up(const connection& link) {
  const auto found = links_.find(link.server());
  if (link.on() != carrying_channel || found == links_.end()) return;
  found->second = {link.server(), link.number()};
  publish();
}

void report_relay::link_down(const connection& link) {
  const auto found = links_.find(link.server());
  if (found == links_.end() || found->second.number != link.number()) return;
  found->second = {link.server()};
  publish();
}

void report_relay::deliver(connection& link) const {
  if (auto report = link.take_report())
    supervisor_.send(role::members::received{link.server(), std::move(report)});
  if (link.take_report_request())
    supervisor_.send(role::members::received{link.server(), std::nullopt});
  for (auto& exchange : link.take_clients()) {
    role::clients::actor{supervisor_.pointer()}.send(
        role::clients::received{link.server(), std::move(exchange)});
  }
}

void report_relay::publish() const {
  if (!carrier_) return;
  role::members::links message{carrier_, {}};
  for (const auto& [member, link] : links_)
    message.all.push_back(link);
  supervisor_.send(std::move(message));
}

}  // namespace troupe::peer
