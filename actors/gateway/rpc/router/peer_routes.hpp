/// The leader and the links to other members, as recipe calls use them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include <troupe/base/ids.hpp>

#include "actors/gateway/rpc/router/recipe_messages.hpp"
#include "actors/gateway/rpc/router/repeated_results.hpp"

namespace troupe::rpc {

/// One connection to a member. A new connection has a new number.
struct peer_route {
  server_id member;
  std::uint64_t link = 0;
  bool operator==(const peer_route&) const = default;
};

class peer_routes {
public:
  using sender = std::function<void(server_id to, std::uint64_t link, const recipe_message&)>;
  explicit peer_routes(sender send) : send_(std::move(send)) {}

  /// Returns whether calls go to another place from now on.
  bool set_leader(std::optional<server_id> leader, bool this_member);
  void link_up(peer_route route);
  /// Returns false if a newer link has already replaced this one.
  bool link_down(peer_route route);
  void clear();

  [[nodiscard]] bool leads() const noexcept { return leads_; }
  [[nodiscard]] bool is_leader(server_id member) const noexcept { return leader_ == member; }
  /// Returns nothing unless another member leads and its link is up.
  [[nodiscard]] std::optional<peer_route> to_leader() const;

  /// Drops the message if the link is down. The other end has then forgotten the link's calls.
  void send(peer_route route, const recipe_message& message) const;
  /// Drops the answer if no link is up. The member then repeats its call.
  void answer(server_id member, remote_answer&& answer);
  /// Must see every received message. It restores the results that the sender has left out.
  void prepare(server_id from, recipe_message& received);

private:
  [[nodiscard]] bool is_up(peer_route route) const;

  const sender send_;
  std::map<server_id, std::uint64_t> links_;
  std::map<server_id, repeated_results> repeated_;  ///< For the current link to each member.
  std::optional<server_id> leader_;                 ///< Empty while this member leads.
  bool leads_ = false;
};

}  // namespace troupe::rpc
