#include "actors/gateway/rpc/router/peer_routes.hpp"

#include <variant>

namespace troupe::rpc {

bool peer_routes::set_leader(std::optional<server_id> leader, bool this_member) {
  if (this_member) leader.reset();
  const bool has_moved = leads_ != this_member || leader_ != leader;
  leader_ = leader;
  leads_ = this_member;
  return has_moved;
}

void peer_routes::link_up(peer_route route) {
  links_[route.member] = route.link;
  repeated_.erase(route.member);
}

bool peer_routes::link_down(peer_route route) {
  if (!is_up(route)) return false;
  links_.erase(route.member);
  repeated_.erase(route.member);
  return true;
}

void peer_routes::clear() {
  links_.clear();
  repeated_.clear();
  leader_.reset();
  leads_ = false;
}

bool peer_routes::is_up(peer_route route) const {
  const auto found = links_.find(route.member);
  return found != links_.end() && found->second == route.link;
}

std::optional<peer_route> peer_routes::to_leader() const {
  const auto found = leader_ ? links_.find(*leader_) : links_.end();
  if (found == links_.end()) return std::nullopt;
  return peer_route{found->first, found->second};
}

void peer_routes::send(peer_route route, const recipe_message& message) const {
  if (is_up(route)) send_(route.member, route.link, message);
}

void peer_routes::answer(server_id member, remote_answer&& answer) {
  const auto link = links_.find(member);
  if (link == links_.end()) return;
  repeated_[member].compress(answer);
  send_(member, link->second, std::move(answer));
}

void peer_routes::prepare(server_id from, recipe_message& received) {
  if (auto* answer = std::get_if<remote_answer>(&received)) repeated_[from].expand(*answer);
}

}  // namespace troupe::rpc
